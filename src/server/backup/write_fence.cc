#include "server/backup/write_fence.h"

#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "coordinator/release_guard.h"
#include "fs/uri.h"
#include "metastore/follow.h"
#include "model/node_paths.h"
#include "server/backup/descriptors.h"
#include "server/backup/directory.h"
#include "server/backup/mirror.h"
#include "server/cluster/identity.h"

namespace strom::server::backup {

using async::Task;
namespace node_paths = model::node_paths;

namespace {

constexpr async::Duration kFenceTick = std::chrono::seconds(1);
constexpr async::Duration kFenceStartTimeout = std::chrono::seconds(2);
constexpr async::Duration kFenceCheckTimeout = std::chrono::seconds(15);
// Each check is a listing. A server is idle once it has had no write for the longer interval.
constexpr async::Duration kBusyFenceInterval = std::chrono::seconds(5);
constexpr async::Duration kIdleFenceInterval = std::chrono::minutes(1);
// Writes wait for a check this long at most, so those of a busy server need not wait at all.
constexpr async::Duration kFencePatience = kFenceCheckValidity - kBusyFenceInterval;

}  // namespace

Task<Status> WriteFence::start() {
  STROM_CO_TRY(co_await read_epoch());
  (void)co_await check_restores(scope_.deadline_after(kFenceStartTimeout));
  // After an outage, the coordinator's verdict takes the place of this comparison.
  (void)co_await compare_index(scope_.deadline_after(kFenceStartTimeout));
  STROM_CO_TRY(co_await read_verdict());
  scope_.spawn(metastore::follow(store_, std::string(node_paths::kWriteRefusal), scope_,
                                 [this] { return read_verdict(); }));
  facts_.write_gate->set_confirmed_until(checked_ + kFenceCheckValidity);
  scope_.spawn(run());
  co_return Status();
}

Task<Status> WriteFence::read_verdict() {
  verdict_ = STROM_CO_TRY(co_await coordinator::read_node(store_, std::string(node_paths::kWriteRefusal)));
  update_gate();
  co_return Status();
}

Task<Status> WriteFence::await_check() {
  const async::Instant now = scope_.loop().now();
  if (facts_.write_gate->is_confirmed(now)) co_return Status();
  wanted_.notify_all();
  const async::Deadline deadline{(is_checking_ ? checked_ : now) + kFencePatience, &scope_.stop_source()};
  // The store may be down, which must not slow down each write.
  if (co_await finished_.wait(deadline) == async::WaitResult::kTimeout && is_checking_)
    facts_.write_gate->set_confirmed_until(checked_ + kFenceCheckTimeout);
  co_return Status();
}

Task<void> WriteFence::run() {
  async::Instant written = scope_.loop().now();
  std::optional<async::Instant> unchecked_since;
  while (true) {
    co_await wanted_.wait(scope_.deadline_after(kFenceTick));
    if (scope_.stopping()) co_return;
    const async::Instant now = scope_.loop().now();
    if (facts_.write_gate->take_use() || facts_.write_gate->is_closed()) written = now;
    const bool is_idle = now >= written + kIdleFenceInterval;
    if (now < checked_ + (is_idle ? kIdleFenceInterval : kBusyFenceInterval)) continue;
    is_checking_ = true;
    const bool was_fenced = !fenced_.empty();
    const Status checked = co_await check_restores(scope_.deadline_after(kFenceCheckTimeout));
    if (!checked.ok() && !unchecked_since && !scope_.stopping())
      log_warn("backup", "failed to check for restores, retrying reason={}", checked.error().message);
    if (!checked.ok() || scope_.loop().now() > now + kFencePatience)
      unchecked_since = unchecked_since.value_or(now);
    if (unchecked_since && !fenced_.empty() && !was_fenced) {
      log_error("backup",
                "accepted writes without a check for restores; only this cluster has them seconds={}",
                std::chrono::ceil<std::chrono::seconds>(scope_.loop().now() - *unchecked_since).count());
    }
    if (checked.ok()) unchecked_since.reset();
    if (checked.ok() && !outdated_.empty())
      (void)co_await compare_index(scope_.deadline_after(kFenceCheckTimeout));
    is_checking_ = false;
    update_gate();
    // After a slow check, the next one begins at the next tick.
    facts_.write_gate->set_confirmed_until(
        std::max(checked_ + kFenceCheckValidity, scope_.loop().now() + kFenceTick + kFencePatience));
    finished_.notify_all();
  }
}

Task<Status> WriteFence::read_epoch() {
  const auto node = STROM_CO_TRY(co_await store_.get(std::string(node_paths::kCoordinatorEpoch)));
  if (node) epoch_ = STROM_CO_TRY(model::decode_coordinator_epoch(as_text(node->data)));
  co_return Status();
}

Task<Status> WriteFence::check_restores(async::Deadline deadline) {
  checked_ = scope_.loop().now();
  const coordinator::ReleaseGuard guard{*facts_.remote, scope_.loop(), deadline};
  const model::CoordinatorEpoch last = STROM_CO_TRY(co_await guard.last_restore());
  // An empty mount point lists no restores either.
  const std::string& root = facts_.remote->root();
  if (last < model::CoordinatorEpoch(0) && fs::local_path(root).ok() &&
      !STROM_CO_TRY(co_await read_marker(*facts_.remote, scope_.loop(), root, deadline)))
    co_return make_error(ErrorCode::kStorage, "{} has no cluster marker; check that it is mounted", root);
  // A server without a session may have outlived the restore of its own metadata store.
  if (last > epoch_ && store_.connected()) (void)co_await read_epoch();
  fenced_ = last > epoch_ ? guard.superseded().message : "";
  if (fenced_.empty()) {
    facts_.identity->resolve(identity_issue::kFenced, "");
  } else {
    facts_.identity->report({identity_issue::kFenced, "", "writes are refused: " + fenced_}, checked_);
  }
  co_return Status();
}

// A coordinator raises the version in the store before it writes the index, so the index is read first.
Task<Status> WriteFence::compare_index(async::Deadline deadline) {
  fs::FileSystem& files = *facts_.remote;
  const std::string path = fmt::format("{}/{}/{}", files.root(), kDescriptorDir, kIndexFile);
  const Nodes index =
      STROM_CO_TRY(co_await read_archive(files, scope_.loop(), path, deadline)).value_or(Nodes());
  std::vector<std::string> roots{std::string(node_paths::kIndexVersion)};
  const Nodes own = STROM_CO_TRY(co_await read_subtrees(store_, scope_.loop(), std::move(roots)));
  const int64_t stored = STROM_CO_TRY(counter_of(index, node_paths::kIndexVersion));
  const int64_t known = STROM_CO_TRY(counter_of(own, node_paths::kIndexVersion));
  const bool is_later = cluster_of(index) == facts_.identity->cluster_id() && stored > known;
  outdated_ = is_later ? outdated_metadata(files.root(), "a later index of the tables").message : "";
  co_return Status();
}

// The fence comes first, because the remedy for outdated metadata would fence the restored cluster.
void WriteFence::update_gate() {
  const std::string& reason = !fenced_.empty() ? fenced_ : !verdict_.empty() ? verdict_ : outdated_;
  const bool was_closed = facts_.write_gate->is_closed();
  facts_.write_gate->set_refusal(reason);
  if (was_closed && reason.empty()) log_info("backup", "accepting writes again");
  if (!was_closed && !reason.empty()) log_error("backup", "refusing all writes reason={}", reason);
}

}  // namespace strom::server::backup

#include "server/cluster/store_check.h"

#include <algorithm>

#include "async/scope.h"
#include "coordinator/registrations.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"
#include "server/cluster/store_moves.h"

namespace strom::server {

using async::Task;
using metastore::Metastore;
using metastore::Operation;

namespace {

// No watch fires for a rollback that keeps the session. Reading also shows a standby coordinator how far the
// active one has got.
constexpr async::Duration kStoreCheckInterval = std::chrono::seconds(5);

bool is_earlier_count(uint32_t a, uint32_t b) { return static_cast<int32_t>(a - b) < 0; }

Task<Result<std::optional<std::string>>> find_unknown_feature(Metastore& store, Identity& identity) {
  const model::Features used = STROM_CO_TRY(co_await coordinator::read_used_features(store));
  for (const std::string& feature : used) {
    if (model::supported_features().contains(feature)) continue;
    co_return std::optional(fmt::format(
        "the cluster uses the feature '{}', which this release does not support; upgrade this server",
        feature));
  }
  if (!used.empty()) identity.require_identified_peers();
  co_return std::optional<std::string>();
}

std::optional<std::string> compare_cluster_id(const std::optional<metastore::Node>& node,
                                              const std::string& expected) {
  std::string found = "has no cluster ID: it was emptied or replaced";
  if (node) {
    const auto marker = model::ClusterMarker::parse_json(as_text(node->data));
    if (marker.ok() && marker->id == expected) return std::nullopt;
    found = marker.ok() ? "belongs to cluster " + marker->id : "has a corrupt cluster ID";
  }
  return fmt::format(
      "this server belongs to cluster {}, but the metadata store {}. Bring back the original store, or stop "
      "all servers and restore the metadata",
      expected, found);
}

}  // namespace

class StoreCheck::Session final : public Metastore {
 public:
  Session(StoreCheck& check, std::unique_ptr<Metastore> inner)
      : check_(check), inner_(std::move(inner)), changes_(check.loop_), scope_(check.loop_) {
    inner_->on_session_expired([this] { end(); });
    scope_.spawn(keep_checking());
  }

  Task<Result<std::optional<metastore::Node>>> get(std::string path) override {
    if (refusal_) co_return *refusal_;
    auto node = STROM_CO_TRY(co_await inner_->get(std::move(path)));
    if (confirmed_ != changes_seen_) STROM_CO_TRY(co_await confirm());
    co_return node;
  }

  Task<Result<std::vector<std::string>>> children(std::string path) override {
    if (refusal_) co_return *refusal_;
    auto names = STROM_CO_TRY(co_await inner_->children(std::move(path)));
    if (confirmed_ != changes_seen_) STROM_CO_TRY(co_await confirm());
    co_return names;
  }

  Task<Result<metastore::CommitOutcome>> commit(std::vector<Operation> operations) override {
    if (confirmed_ != changes_seen_ || refusal_) STROM_CO_TRY(co_await confirm());
    const size_t count = operations.size();
    const bool writes = std::ranges::any_of(
        operations, [](const Operation& operation) { return operation.kind != Operation::Kind::kCheck; });
    if (!writes) co_return co_await inner_->commit(std::move(operations));
    operations.push_back(Operation::check(std::string(model::ClusterMarker::kNode), metastore::kAnyVersion));
    operations.push_back(Operation::set(check_.counter_, {}));
    // A check that runs meanwhile may already count this commit.
    const uint32_t before = check_.commits_.value_or(0);
    const metastore::CommitOutcome outcome = STROM_CO_TRY(co_await inner_->commit(std::move(operations)));
    if (outcome.committed()) {
      // That is too low after concurrent or ambiguous commits, or another coordinator's, so a check follows.
      check_.note_commits(before + 1);
      has_committed_ = true;
      changes_.notify_all();
    }
    if (outcome.committed() || outcome.failed < count) co_return outcome;
    STROM_CO_TRY(co_await confirm());
    co_return make_error(ErrorCode::kNetwork, Cause::kMetastore,
                         "the metadata store was being replaced; retry");
  }

  bool connected() const override { return !refusal_ && inner_->connected(); }
  metastore::StoreStatus status() const override { return inner_->status(); }

  std::unique_ptr<metastore::Watch> watch(std::string path, std::function<void()> changed) override {
    return inner_->watch(std::move(path), std::move(changed));
  }

  void on_session_expired(std::function<void()> expired) override { expired_ = std::move(expired); }

  Task<Status> close() override {
    ended_ = true;
    scope_.request_stop();
    const Status closed = co_await inner_->close();
    co_await scope_.stop();
    co_return closed;
  }

 private:
  void end() {
    scope_.request_stop();
    if (!std::exchange(ended_, true)) expired_();
  }

  Task<Status> confirm() {
    if (refusal_) co_return *refusal_;
    const uint64_t changes = changes_seen_;
    const Mismatch mismatch = STROM_CO_TRY(co_await check_.check(*inner_));
    if (mismatch) {
      refusal_ = mismatch;
      end();
      co_return *mismatch;
    }
    confirmed_ = std::max(confirmed_, changes);
    co_return Status();
  }

  Task<void> keep_checking() {
    const auto changed = [this] {
      ++changes_seen_;
      changes_.notify_all();
    };
    // The first check must not end the session before its owner has called on_session_expired().
    co_await async::sleep_for(scope_.loop(), async::Duration(1), &scope_.stop_source());
    while (!scope_.stopping()) {
      const uint64_t changes = changes_seen_;
      const auto id_watch = inner_->watch(std::string(model::ClusterMarker::kNode), changed);
      const auto features_watch = inner_->watch(std::string(model::kFeaturesNode), changed);
      while (changes == changes_seen_ && !scope_.stopping()) {
        has_committed_ = false;
        (void)co_await confirm();  // The next round repeats a check that could not read the store.
        if (changes == changes_seen_ && !has_committed_)
          co_await changes_.wait(scope_.deadline_after(kStoreCheckInterval));
      }
    }
  }

  StoreCheck& check_;
  const std::unique_ptr<Metastore> inner_;
  std::function<void()> expired_ = [] {};
  Mismatch refusal_;
  bool ended_ = false;
  bool has_committed_ = false;  // since the last check began
  // A result is held back while these differ. ZooKeeper announces a change before any read shows it. etcd
  // does not, so there only the session key, each commit's check and the periodic check protect the process.
  uint64_t changes_seen_ = 0;
  uint64_t confirmed_ = 0;
  async::WaitList changes_;
  async::TaskScope scope_;
};

Task<Status> check_used_features(Metastore& store, Identity& identity) {
  const auto unknown = STROM_CO_TRY(co_await find_unknown_feature(store, identity));
  co_return unknown ? Status(Error{ErrorCode::kInvalidConfig, *unknown}) : Status();
}

StoreCheck::StoreCheck(async::EventLoop& loop, Identity& identity, model::ServerId server)
    : loop_(loop),
      identity_(identity),
      counter_(server == model::kNoServer ? fmt::format("{}/coordinator", model::node_paths::kCommits)
                                          : fmt::format("{}/{}", model::node_paths::kCommits, server)) {}

Task<Result<std::unique_ptr<Metastore>>> StoreCheck::admit(std::unique_ptr<Metastore> session) {
  Status usable = commits_ ? Status() : co_await create_counter(*session);
  if (usable.ok()) {
    const Result<Mismatch> mismatch = co_await check(*session);
    if (!mismatch.ok()) usable = mismatch.error();
    if (mismatch.ok() && *mismatch) usable = **mismatch;
  }
  if (usable.ok()) co_return std::unique_ptr<Metastore>(std::make_unique<Session>(*this, std::move(session)));
  (void)co_await session->close();  // The reason for the refusal matters more.
  co_return usable.error();
}

Task<Status> StoreCheck::create_counter(Metastore& store) {
  std::vector<Operation> writes;
  writes.push_back(Operation::put(counter_, {}));
  STROM_CO_TRY(co_await store.commit(std::move(writes)));
  co_return Status();
}

Task<Result<StoreCheck::Mismatch>> StoreCheck::check(Metastore& store) {
  const auto reason = STROM_CO_TRY(co_await find_mismatch(store));
  if (!reason) {
    identity_.resolve(identity_issue::kMetadataStore, "store");
    co_return Mismatch();
  }
  identity_.report({identity_issue::kMetadataStore, "store", *reason}, loop_.now());
  // To callers it is an outage of the store.
  co_return Mismatch(Error{ErrorCode::kNetwork, *reason});
}

Task<Result<std::optional<std::string>>> StoreCheck::find_mismatch(Metastore& store) {
  // The counter is read first, so that a store that is emptied in between does not appear rolled back.
  const std::optional<uint32_t> known = commits_;
  const auto counter = STROM_CO_TRY(co_await store.get(counter_));
  const auto marker = STROM_CO_TRY(co_await store.get(std::string(model::ClusterMarker::kNode)));
  if (auto reason = compare_cluster_id(marker, identity_.cluster_id())) co_return reason;
  if (generation_.number > 0) {
    const model::StoreGeneration found = STROM_CO_TRY(co_await read_store_generation(store));
    if (generation_.supersedes(found)) co_return std::optional(moved_store_message());
  }
  if (!counter || (known && is_earlier_count(static_cast<uint32_t>(counter->version), *known))) {
    co_return std::optional<std::string>(
        "the metadata store was rolled back: it lacks changes that this server has seen. Bring back the "
        "current store, or stop all servers before starting them on the older one");
  }
  note_commits(static_cast<uint32_t>(counter->version));
  co_return co_await find_unknown_feature(store, identity_);
}

void StoreCheck::note_commits(uint32_t count) {
  if (!commits_ || is_earlier_count(*commits_, count)) commits_ = count;
}

}  // namespace strom::server

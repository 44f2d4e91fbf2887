#include "server/backup/copy_hold.h"

#include "backup_copy/identity.h"
#include "base/logging.h"
#include "coordinator/feature_gate.h"
#include "coordinator/lake/snapshot_reader.h"
#include "coordinator/read_nodes.h"
#include "json/object.h"
#include "model/node_paths.h"
#include "rpc/proto/backup_copy.pb.h"
#include "server/backup/copy_destination.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;
using proto::BackupHoldResponse;

namespace {

enum HoldAction : uint8_t { kTakeHold, kRenewHold, kCheckpointUnderHold, kReleaseHold };

constexpr size_t kMaxDestinationBytes = 4096;
constexpr async::Duration kHoldRetryPause = std::chrono::seconds(1);

}  // namespace

std::string CopyRecord::to_json() const {
  return json::print(json::Sorted{{"version", 1},
                                  {"destination", destination},
                                  {"run", run},
                                  {"checkpoint", checkpoint},
                                  {"time", time.value}});
}

Result<CopyRecord> CopyRecord::parse_json(std::string_view json) {
  const json::Sorted parsed = STROM_TRY(json::parse(json));
  Status status;
  const json::BasicObject<json::Sorted> object(parsed, status);
  CopyRecord record{.destination = object.text("destination"),
                    .run = object.int64("run"),
                    .checkpoint = object.int64("checkpoint"),
                    .time = model::Timestamp(object.int64("time", {.min = 0}))};
  STROM_TRY(status);
  return record;
}

CopyHold::CopyHold(async::Runtime& runtime, async::EventLoop& loop, coordinator::Coordinator& coordinator,
                   Checkpoints& checkpoints, const fs::FileSystem& files, std::string scheduled)
    : runtime_(runtime),
      coordinator_(coordinator),
      checkpoints_(checkpoints),
      files_(files),
      scheduled_(std::move(scheduled)),
      timeout_(coordinator.settings().options.get(option::kBackupCopyHoldTimeout)),
      turns_(loop),
      taken_(loop),
      scope_(loop) {}

// A hold that an earlier coordinator granted gets a full timeout. A corrupt one lapses likewise.
Task<Status> CopyHold::load() {
  if (is_loaded_) co_return Status();
  metastore::Metastore& store = coordinator_.store();
  const auto hold = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kBackupHold)));
  auto last = CopyRecord::parse_json(
      STROM_CO_TRY(co_await coordinator::read_node(store, std::string(model::node_paths::kLastCopy))));
  if (last.ok() && (scheduled_.empty() || last->destination == scheduled_)) last_copy_ = *std::move(last);
  holder_.reset();
  if (hold) {
    auto record = CopyRecord::parse_json(as_text(hold->data));
    holder_ = record.ok() ? *std::move(record) : CopyRecord();
  }
  lapses_ = scope_.loop().now() + timeout_;
  is_loaded_ = true;
  taken_.notify_all();
  co_return Status();
}

// The outcome of a failed commit is unknown, so the nodes are read again.
Task<Status> CopyHold::commit(std::vector<Operation> writes) {
  metastore::Metastore& store = coordinator_.store();
  const std::string path(model::node_paths::kCoordinatorEpoch);
  const auto epoch = STROM_CO_TRY(co_await store.get(path));
  if (epoch && as_text(epoch->data) == model::encode_coordinator_epoch(coordinator_.state().epoch)) {
    if (writes.empty()) co_return Status();
    writes.push_back(Operation::check(path, epoch->version));
    const auto outcome = co_await store.commit(std::move(writes));
    if (outcome.ok() && outcome->committed()) co_return Status();
    is_loaded_ = false;
    taken_.notify_all();
    if (!outcome.ok()) co_return outcome.error();
  }
  co_return make_error(ErrorCode::kNotCoordinatorLeader, "another coordinator has a higher epoch");
}

Task<void> CopyHold::watch() {
  while (!scope_.stopping()) {
    auto turn = co_await turns_.next();
    Status done = co_await load();
    if (done.ok() && holder_ && scope_.loop().now() >= lapses_) {
      const std::string destination = holder_->destination;
      done = co_await release(model::kNoTimestamp);
      if (done.ok()) log_warn("backup", "the hold of a copy has lapsed destination={}", destination);
    }
    turn.end();
    if (!done.ok()) {
      co_await async::sleep_for(scope_.loop(), kHoldRetryPause, &scope_.stop_source());
    } else {
      (void)co_await taken_.wait(scope_.until_stopped().earlier(holder_ ? lapses_ : async::Instant::never()));
    }
  }
}

Task<Result<BackupHoldResponse>> CopyHold::take(int64_t run, std::string address) {
  if (address.size() > kMaxDestinationBytes) {
    co_return make_error(ErrorCode::kInvalidConfig, "the copy's directory has {} bytes, the limit is {}",
                         address.size(), kMaxDestinationBytes);
  }
  const Options& fixed = coordinator_.settings().options;
  const Result<Options> altered = fixed.altered(coordinator_.state().config.entries);
  const Options& options = altered.ok() ? *altered : fixed;
  std::string destination = STROM_CO_TRY(copy_destination(address, options, files_));
  BackupHoldResponse response;
  if (holder_ && holder_->run != run) {
    response.set_held_for(holder_->destination);
    co_return response;
  }
  response.set_timeout_ms(timeout_.count());
  response.set_cluster(STROM_CO_TRY(co_await coordinator::read_cluster_id(coordinator_.store())));
  response.set_backup_dir(checkpoints_.root());
  for (std::string& root : STROM_CO_TRY(remote_roots(options, files_))) response.add_roots(std::move(root));
  for (std::string& root : warehouse_roots(options, files_)) response.add_warehouses(std::move(root));
  if (!holder_) {
    STROM_CO_TRY(co_await coordinator::require_feature(coordinator_, model::feature::kBackupCopies));
    CopyRecord hold{.destination = std::move(destination),
                    .run = run,
                    .checkpoint = checkpoints_.confirmed().number,
                    .time = model::Timestamp(runtime_.clock().wall_ms())};
    Nodes nodes;
    const std::string path(model::node_paths::kIdentities);
    for (const std::string& read : {path, std::string(model::node_paths::kOriginalRoots)})
      nodes[read] = STROM_CO_TRY(co_await coordinator::read_node(coordinator_.store(), read));
    backup_copy::Identity identity(response.cluster(), nodes, response.roots(0));
    identity.count_run(hold.time, !has_counted_run_);
    identity.store_in(nodes);
    std::vector writes{
        Operation::put(path, coordinator::to_buffer(nodes[path])),
        Operation::put(std::string(model::node_paths::kBackupHold), coordinator::to_buffer(hold.to_json()))};
    STROM_CO_TRY(co_await commit(std::move(writes)));
    has_counted_run_ = true;
    holder_ = std::move(hold);
  }
  lapses_ = scope_.loop().now() + timeout_;
  taken_.notify_all();
  co_return response;
}

Task<Status> CopyHold::release(model::Timestamp copied) {
  STROM_CHECK(holder_.has_value(), "there is no hold to release");
  CopyRecord finished = *holder_;
  finished.time = copied;
  const bool counts = copied.value >= 0 && (scheduled_.empty() || finished.destination == scheduled_);
  std::vector<Operation> writes{Operation::remove_tree(std::string(model::node_paths::kBackupHold))};
  if (counts)
    writes.push_back(Operation::put(std::string(model::node_paths::kLastCopy),
                                    coordinator::to_buffer(finished.to_json())));
  STROM_CO_TRY(co_await commit(std::move(writes)));
  if (counts) last_copy_ = std::move(finished);
  holder_.reset();
  checkpoints_.forget_spared();
  co_return Status();
}

Task<Result<BackupHoldResponse>> CopyHold::serve(proto::BackupHoldRequest request) {
  if (request.action() < kTakeHold || request.action() > kReleaseHold) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "invalid action {} for the hold of a copy; expected 0 to 3", request.action());
  }
  auto turn = co_await turns_.next();
  STROM_CO_TRY(co_await load());
  if (request.action() == kTakeHold) co_return co_await take(request.run(), request.destination());
  const bool holds = holder_ && holder_->run == request.run();
  BackupHoldResponse response;
  if (request.action() == kReleaseHold) {
    if (holds)
      STROM_CO_TRY(co_await release(model::Timestamp(request.has_copied_ms() ? request.copied_ms() : -1)));
    co_return response;
  }
  STROM_CO_TRY(co_await commit({}));
  if (!holds) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the copy's hold has lapsed, because it was not renewed for {} ms "
                         "(strom.backup.copy.hold-timeout); repeat the copy, which reuses its files",
                         timeout_.count());
  }
  lapses_ = scope_.loop().now() + timeout_;
  turn.end();
  if (request.action() == kRenewHold) co_return response;
  const auto taken = co_await checkpoints_.take_and_spare();
  STROM_CO_TRY(coordinator_.check_leads());
  // Clients would retry most other codes until their timeout.
  if (!taken.ok())
    co_return make_error(ErrorCode::kUnknownServerError, "the backup failed: {}", taken.error().message);
  response.set_checkpoint_path(taken->first);
  response.set_checkpoint_ms(taken->second.value);
  co_return response;
}

}  // namespace strom::server::backup

// The audits of remote logs that do not wait for a tiering round: after a failed read, for the scrub, and
// when the operator accepts a loss.
#include <algorithm>

#include "base/logging.h"
#include "remote/audit_watch.h"
#include "replica/elect_command.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

using async::Task;
using model::TableBucket;
using remote::LogAudit;

namespace {

constexpr async::Duration kAuditWatchInterval = std::chrono::seconds(1);

struct AuditWork {
  remote::AuditWatch watch;
  std::vector<TableBucket> requested = {};
  std::vector<TableBucket> scrubbing = {};
};

AuditWork find_audit_work(TabletShard& shard, remote::AuditWatch watch, model::Timestamp now) {
  const remote::LogStore* store = shard.replicas.remote_logs();
  const auto window = watch.tick(now, {.requests = store != nullptr ? store->audit_requests() : 0,
                                       .roles = shard.replicas.index().version()});
  AuditWork work{.watch = watch};
  if (!window) return work;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (!replica->is_leader()) continue;
    LogAudit& audit = replica->tiers().audit();
    if (window->contains(bucket)) audit.start_scrub();
    if (audit.is_requested()) work.requested.push_back(bucket);
    if (audit.is_scrubbing()) work.scrubbing.push_back(bucket);
  }
  if (!work.requested.empty() || !work.scrubbing.empty()) work.watch.note_work();
  return work;
}

// Returns the bytes that were read, or nothing if the bucket has no more to read.
Task<std::optional<uint64_t>> scrub_remote_part(TabletShard& shard, TableBucket bucket) {
  const auto replica = shard.replicas.find(bucket);
  if (!replica.ok() || !(*replica)->is_leader() || !(*replica)->tiers().audit().is_scrubbing())
    co_return std::nullopt;
  const auto bytes = co_await (*replica)->tiers().audit().scrub_step();
  if (bytes.ok()) co_return *bytes;
  log_warn("server", "remote log scrub failed bucket={} reason={}", bucket, bytes.error().message);
  co_return std::nullopt;
}

}  // namespace

std::optional<std::string> describe_remote_loss(replica::Replica& replica) {
  const auto loss = replica.is_leader() ? replica.tiers().audit().loss() : std::nullopt;
  if (!loss) return std::nullopt;
  const std::string intact = loss->intact.empty() ? ""
                                                  : fmt::format(", which also gives up the intact offsets {}",
                                                                remote::describe_ranges(loss->intact));
  return fmt::format(
      "{} bucket {} has lost offsets {} in remote storage: {}; restore the files, or start the log at offset "
      "{} with `{}`{}",
      replica.path(), replica.bucket().bucket, remote::describe_ranges(loss->lost), loss->reason,
      loss->start(), replica::elect_command(replica.path(), replica.bucket().bucket, replica.table()),
      intact);
}

void LogTiering::choose_routine_audit(std::vector<Bucket>& buckets) {
  remote::AuditSchedule::Pages led;
  for (const Bucket& bucket : buckets) {
    if (bucket.listing_pages > 0) led.emplace(bucket.id, bucket.listing_pages);
  }
  const std::optional<TableBucket> chosen = audits_.take(led, scope_.loop().now());
  for (Bucket& bucket : buckets) bucket.is_audit_due = bucket.id == chosen;
}

Task<void> LogTiering::watch() {
  async::EventLoop& loop = scope_.loop();
  std::vector<remote::AuditWatch> watches(
      services_.tablet_shards(),
      remote::AuditWatch(services_.now(), std::chrono::duration_cast<Millis>(scrub_interval_).count()));
  const async::Duration pause = std::min(interval_, kAuditWatchInterval);
  for (async::Instant next = loop.now() + pause; !scope_.stopping();) {
    co_await async::sleep_until(loop, {next, &scope_.stop_source()});
    next = loop.now() + pause;
    std::vector<TableBucket> scrubbing;
    std::shared_ptr<const Roots> roots;
    for (size_t shard = 0; shard < services_.tablet_shards() && !scope_.stopping(); ++shard) {
      const auto find = [state = watches[shard], now = services_.now()](TabletShard& tablet) {
        return find_audit_work(tablet, state, now);
      };
      const AuditWork work = co_await services_.tablet(shard, find, AuditWork{.watch = watches[shard]});
      watches[shard] = work.watch;
      scrubbing.insert(scrubbing.end(), work.scrubbing.begin(), work.scrubbing.end());
      for (const TableBucket& bucket : work.requested) {
        if (roots == nullptr) roots = std::make_shared<const Roots>(co_await check_roots());
        co_await services_.tablet(
            shard,
            [this, bucket, roots](TabletShard& tablet) { return audit_on_request(tablet, bucket, roots); },
            false);
      }
    }
    co_await scrub(std::move(scrubbing), next);
  }
}

// The buckets are picked at random, so that a large one does not hold up the others.
Task<void> LogTiering::scrub(std::vector<TableBucket> buckets, async::Instant until) {
  for (bool first = true; !buckets.empty() && !scope_.stopping() && (first || scope_.loop().now() < until);
       first = false) {
    std::swap(buckets[services_.runtime().random() % buckets.size()], buckets.back());
    const std::optional<uint64_t> bytes = co_await services_.tablet(
        services_.owner(buckets.back()),
        [bucket = buckets.back()](TabletShard& shard) { return scrub_remote_part(shard, bucket); },
        std::optional<uint64_t>());
    if (!bytes) buckets.pop_back();
    const double seconds =
        static_cast<double>(bytes.value_or(0)) / static_cast<double>(scrub_bytes_per_second_);
    co_await async::sleep_for(scope_.loop(), async::Duration(static_cast<int64_t>(seconds * 1e9)),
                              &scope_.stop_source());
  }
}

// The caller holds the audit's turn.
Task<Status> LogTiering::audit(replica::Replica& replica, LogAudit::Depth depth) {
  if (!replica.is_leader()) co_return Status();
  remote::LogUploader uploader(services_.runtime(), replica.tiers(), metrics_.upload, round_of(replica));
  const Status checked = co_await replica.tiers().audit().check(replica.leader_epoch(), depth);
  Status repaired;
  if (checked.ok() || !fs::is_transient(checked.error())) repaired = co_await uploader.repair();
  const std::string loss = describe_remote_loss(replica).value_or("");
  if (std::exchange(replica.tiers().audit().logged_loss(), loss) != loss && !loss.empty())
    log_error("server", "remote log has lost offsets bucket={} reason={}", replica.bucket(), loss);
  co_return checked.ok() ? repaired : checked;
}

// The next round repeats a check that fails, and reports the failure.
Task<bool> LogTiering::audit_on_request(TabletShard& shard, TableBucket bucket,
                                        std::shared_ptr<const Roots> roots) {
  const auto replica = shard.replicas.find(bucket);
  if (!replica.ok() || stopping_) co_return false;
  LogAudit& log_audit = (*replica)->tiers().audit();
  const auto turn = co_await log_audit.take_turn();
  if (!log_audit.is_requested()) co_return false;
  const Status usable = co_await check_root_of((*replica)->tiers(), *roots);
  if (usable.ok()) co_return (co_await audit(**replica, LogAudit::Depth::kRequested)).ok();
  log_audit.defer_request();
  co_return false;
}

Task<Result<LogTiering::Acceptance>> LogTiering::accept_loss(TableBucket bucket, int64_t request) {
  const auto roots = std::make_shared<const Roots>(co_await check_roots());
  co_return co_await services_.tablet(
      services_.owner(bucket),
      [this, bucket, request, roots](TabletShard& shard) {
        return accept_on_owner(shard, bucket, request, roots);
      },
      Services::stopping);
}

Task<Result<LogTiering::Acceptance>> LogTiering::accept_on_owner(TabletShard& shard, TableBucket bucket,
                                                                 int64_t request,
                                                                 std::shared_ptr<const Roots> roots) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  LogAudit& log_audit = replica->tiers().audit();
  const auto turn = co_await log_audit.take_turn();
  if (!replica->is_leader()) {
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "this server is not the leader of bucket {}",
                         bucket);
  }
  remote::LogUploader uploader(services_.runtime(), replica->tiers(), metrics_.upload, round_of(*replica));
  Status checked = co_await check_root_of(replica->tiers(), *roots);
  if (checked.ok()) checked = co_await log_audit.check(replica->leader_epoch(), LogAudit::Depth::kFull);
  // Offsets are given up only if a second look also finds them lost.
  if (checked.ok() && log_audit.has_damage())
    checked = co_await log_audit.check(replica->leader_epoch(), LogAudit::Depth::kRequested);
  if (!checked.ok() && !log_audit.loss() && checked.code() != ErrorCode::kInvalidUpdateVersion)
    co_return Acceptance{.unchecked_reason = checked.error().message};
  if (!checked.ok()) co_return Error{ErrorCode::kStorage, checked.error().message};
  auto loss = co_await uploader.accept_loss(request);
  if (!loss.ok()) co_return Error{ErrorCode::kStorage, loss.error().message};
  co_return Acceptance{.loss = *std::move(loss)};
}

}  // namespace strom::server

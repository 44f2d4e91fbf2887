#include "server/storage/kv_snapshots.h"

#include <algorithm>

#include "base/logging.h"

namespace strom::server {

using async::Task;
using model::TableBucket;

namespace {

constexpr size_t kAtOnce = 3;

constexpr async::Duration kWideningRetry = std::chrono::seconds(5);

using LedBuckets = std::vector<std::tuple<TableBucket, model::PhysicalTablePath, model::SchemaId>>;

LedBuckets led_buckets(TabletShard& shard) {
  LedBuckets led;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (!replica->is_leader() || !replica->table().has_primary_key()) continue;
    const kv::KvTablet* state = replica->state_if_open();
    led.emplace_back(bucket, replica->path(),
                     state != nullptr ? state->mark().widened_to : model::SchemaId(1));
  }
  return led;
}

}  // namespace

KvSnapshots::KvSnapshots(const Services& services, rpc::Channel& coordinator, const Options& options,
                         const MetricScope& server)
    : services_(services),
      coordinator_(coordinator),
      options_(options),
      metrics_(server),
      finished_(services.loop()),
      scope_(services.loop()) {}

void KvSnapshots::start() {
  scope_.spawn(run());
  scope_.spawn(scrub_snapshots());
}

Task<void> KvSnapshots::run() {
  constexpr async::Duration kLongestPause = std::chrono::seconds(10);
  constexpr async::Duration kShortestPause = std::chrono::milliseconds(50);
  while (!scope_.stopping()) {
    const async::Duration interval = options_.get(option::kKvSnapshotInterval);
    async::Duration pause = kLongestPause;
    co_await find_buckets();
    co_await start_snapshots(widened_buckets(), Occasion::kWidening);
    if (interval.count() > 0) {
      pause = std::clamp(interval / 20, kShortestPause, kLongestPause);
      co_await start_snapshots(due_buckets(interval), Occasion::kInterval);
    }
    co_await async::sleep_for(scope_.loop(), pause, &scope_.stop_source());
  }
}

Task<void> KvSnapshots::start_snapshots(std::vector<BucketRef> buckets, Occasion occasion) {
  for (BucketRef& bucket : buckets) {
    while (running_ >= kAtOnce && !scope_.stopping()) co_await finished_.wait(scope_.until_stopped());
    if (!bucket->busy) scope_.spawn(look_at_due(std::move(bucket), occasion));
  }
}

Task<void> KvSnapshots::find_buckets() {
  LedBuckets found;
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    std::ranges::move(co_await services_.tablet(shard, led_buckets, LedBuckets()), std::back_inserter(found));
  }
  std::map<TableBucket, BucketRef> led;
  for (auto& [id, path, widened_to] : found) {
    const auto known = buckets_.find(id);
    led[id] =
        known != buckets_.end()
            ? known->second
            : std::make_shared<Bucket>(Bucket{
                  .id = id, .path = std::move(path), .last = scope_.loop().now(), .idle_looks = led.size()});
    led[id]->widened_to = widened_to;
  }
  // Others are forgotten, but not while a snapshot is made: the bucket could come back meanwhile.
  for (const auto& [id, bucket] : buckets_) {
    if (bucket->busy) led[id] = bucket;
  }
  buckets_ = std::move(led);
  metrics_.failing.set(static_cast<double>(
      std::ranges::count_if(buckets_, [](const auto& entry) { return entry.second->failing; })));
}

std::vector<KvSnapshots::BucketRef> KvSnapshots::due_buckets(async::Duration interval) const {
  std::vector<BucketRef> due;
  for (const auto& [id, bucket] : buckets_) {
    const auto spread =
        static_cast<int64_t>(std::hash<TableBucket>{}(id) % static_cast<size_t>(interval.count()));
    const async::Instant next = bucket->last + (bucket->looked_at ? interval : async::Duration(spread));
    if (!bucket->busy && scope_.loop().now() >= std::max(next, bucket->not_before)) due.push_back(bucket);
  }
  std::ranges::sort(due, {}, &Bucket::last);
  return due;
}

std::vector<KvSnapshots::BucketRef> KvSnapshots::widened_buckets() const {
  std::vector<BucketRef> widened;
  for (const auto& [id, bucket] : buckets_) {
    if (!bucket->busy && bucket->widened_to > bucket->snapshot_widened_to &&
        scope_.loop().now() >= std::max(bucket->widening_retry, bucket->not_before)) {
      widened.push_back(bucket);
    }
  }
  return widened;
}

Task<Result<std::optional<int64_t>>> KvSnapshots::take_now(TableBucket id) {
  co_await find_buckets();
  const auto found = buckets_.find(id);
  if (found == buckets_.end()) {
    co_return make_error(ErrorCode::kNotLeaderOrFollower,
                         "this server is not the leader of a primary-key bucket {}", id);
  }
  const BucketRef bucket = found->second;
  while (bucket->busy && !scope_.stopping()) co_await finished_.wait(scope_.until_stopped());
  if (scope_.stopping()) co_return Services::stopping();
  const int64_t before = bucket->base ? bucket->base->id : -1;
  STROM_CO_TRY(co_await look_at(bucket, Occasion::kRequest));
  if (!bucket->base || bucket->base->id == before) co_return std::nullopt;
  co_return bucket->base->id;
}

void KvSnapshots::check_soon(const TableBucket& id) {
  const auto found = buckets_.find(id);
  if (found != buckets_.end() && !found->second->busy && running_ < kAtOnce &&
      scope_.loop().now() >= std::max(found->second->widening_retry, found->second->not_before))
    scope_.spawn(look_at_due(found->second, Occasion::kRequest));
}

void KvSnapshots::release_changelog(const TableBucket& id, model::Offset offset) {
  const auto found = buckets_.find(id);
  if (found == buckets_.end() || found->second->busy ||
      options_.get(option::kKvSnapshotInterval).count() <= 0)
    return;
  Bucket& bucket = *found->second;
  // A lease may hold the changelog whatever is taken, so each offset gets a fixed number of snapshots.
  if (offset > bucket.released_to) bucket.owed_snapshots = options_.get(option::kKvSnapshotsRetained);
  bucket.released_to = std::max(bucket.released_to, offset);
  if (bucket.owed_snapshots > 0 && running_ < kAtOnce &&
      scope_.loop().now() >= std::max(bucket.widening_retry, bucket.not_before))
    scope_.spawn(look_at_due(found->second, Occasion::kInterval));
}

Task<Status> KvSnapshots::look_at(BucketRef bucket, Occasion occasion) {
  bucket->busy = true;
  ++running_;
  Status done = co_await take_if_changed(*bucket, occasion);
  bucket->failing = !done.ok() && !scope_.stopping();
  if (bucket->failing) {
    log_warn("server", "snapshot failed bucket={} table={} reason={}", bucket->id, bucket->path,
             done.error().message);
  }
  bool is_lost = bucket->failing && bucket->latest_is_lost && !fs::is_transient(done.error());
  // An unreachable or unmounted store has lost nothing.
  if (is_lost) is_lost = (co_await check_root(bucket->root)).ok();
  bucket->error = is_lost ? done.error().message : "";
  if (bucket->failing) bucket->widening_retry = scope_.loop().now() + kWideningRetry;
  if (occasion != Occasion::kWidening) {
    bucket->last = scope_.loop().now();
    bucket->looked_at = true;
  }
  bucket->busy = false;
  --running_;
  finished_.notify_all();
  co_return done;
}

std::vector<KvSnapshots::Lost> KvSnapshots::lost() const {
  std::vector<Lost> found;
  for (const auto& [id, bucket] : buckets_) {
    if (!bucket->error.empty()) found.push_back({id, bucket->path, bucket->error});
  }
  return found;
}

Task<void> KvSnapshots::look_at_due(BucketRef bucket, Occasion occasion) {
  (void)co_await look_at(std::move(bucket), occasion);  // the log has said why it failed
}

}  // namespace strom::server

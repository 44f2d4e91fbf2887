#include "server/maintenance.h"

#include "base/logging.h"
#include "server/core/scanners.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/name_claims.h"
#include "server/lake/clearance.h"
#include "server/metadata/cached_reads.h"
#include "server/storage/ingest_holds.h"
#include "server/storage/kv_purges.h"
#include "server/tablet/lake_offsets.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kMetricSampleInterval = std::chrono::seconds(5);
constexpr async::Duration kNameClaimInterval = std::chrono::seconds(10);
constexpr async::Duration kSchemaLoadInterval = std::chrono::seconds(5);
constexpr async::Duration kStateIsIdle = std::chrono::seconds(5);

Task<bool> flush(TabletShard& shard) {
  co_await shard.replicas.flush();
  co_await shard.replicas.reopen_failed_states();
  co_return true;
}

Task<bool> expire(TabletShard& shard, model::Timestamp now, bool roll_active) {
  co_await shard.replicas.expire_segments(now, roll_active);
  co_return true;
}

Task<bool> roll_aged_segments(TabletShard& shard, model::Timestamp now) {
  std::vector<std::shared_ptr<replica::Replica>> all;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) all.push_back(replica);
  // A log reports its own failures.
  for (const auto& one : all) (void)co_await replica::roll_aged_segment(one, now);
  co_return true;
}

Task<bool> expire_scanners_of(TabletShard& shard) {
  co_await shard.scanners.expire();
  co_return true;
}

Task<bool> claim_names_of(TabletShard& shard) {
  if (shard.kafka != nullptr) co_await shard.kafka->claims->sweep();
  co_return true;
}

void warn(std::string_view what, const Status& status) {
  if (!status.ok()) log_warn("server", "{} failed reason={}", what, status.error().message);
}

}  // namespace

Maintenance::Maintenance(const Services& services, log::DataDirectories& directories, kv::Stores& stores,
                         const Options& options, MetricRegistry& metrics)
    : services_(services),
      directories_(directories),
      stores_(stores),
      options_(options),
      metrics_(metrics),
      tablet_metrics_(
          metrics.scope("fluss_tabletserver", {{"server_id", fmt::format("{}", services.facts().server)}})),
      disks_(services, directories, options, metrics),
      scrubber_(services, options, tablet_metrics_.scrubbed),
      scope_(services.loop()) {}

void Maintenance::start(rpc::Channel& coordinator, std::function<void()> checkpointed) {
  checkpointed_ = std::move(checkpointed);
  scope_.spawn(
      repeat(options_.get(option::kHighWatermarkCheckpointInterval), &Maintenance::write_watermarks));
  scope_.spawn(
      repeat(options_.get(option::kLogFlushOffsetCheckpointInterval), &Maintenance::write_recovery_points));
  scope_.spawn(repeat(options_.get(option::kMaxLagTime) / 2, &Maintenance::review_in_sync));
  scope_.spawn(repeat(options_.get(option::kWriterIdExpirationCheckInterval), &Maintenance::expire_writers));
  scope_.spawn(repeat(options_.get(option::kLogRetentionCheckInterval), &Maintenance::expire_segments));
  scope_.spawn(repeat(options_.get(option::kScannerExpirationInterval), &Maintenance::expire_scanners));
  scope_.spawn(repeat(options_.get(option::kLogRetentionCheckInterval), &Maintenance::remove_orphans));
  scope_.spawn(remove_orphans());
  scope_.spawn(repeat(options_.get(option::kLogRetentionCheckInterval), &Maintenance::purge_stores));
  scope_.spawn(check_logs());  // one may have failed before
  scope_.spawn(follow_lake_offsets(services_, scope_));
  scope_.spawn(follow_ingest_holds(services_, options_, scope_));
  scope_.spawn(clear_lake_deletions(services_, coordinator, options_, scope_));
  scope_.spawn(disks_.run(scope_));
  scope_.spawn(scrubber_.run(scope_.stop_source()));
  scope_.spawn(repeat(kStateIsIdle, &Maintenance::flush_idle_states));
  scope_.spawn(repeat(kStateIsIdle, &Maintenance::rebalance_row_caches));
  scope_.spawn(repeat(kMetricSampleInterval, &Maintenance::sample_metrics));
  scope_.spawn(repeat(kSchemaLoadInterval, &Maintenance::load_schemas));
  if (options_.get(option::kKafkaEnabled))
    scope_.spawn(repeat(kNameClaimInterval, &Maintenance::claim_topic_names));
}

Task<void> Maintenance::load_schemas() { return load_missing_schemas(services_, scope_); }

Task<void> Maintenance::claim_topic_names() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard)
    co_await services_.tablet(shard, [](TabletShard& tablet) { return claim_names_of(tablet); }, false);
}

Task<void> Maintenance::repeat(async::Duration interval, Round round) {
  while (co_await async::sleep_for(scope_.loop(), interval, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    co_await (this->*round)();
  }
}

Task<void> Maintenance::write_watermarks() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [](TabletShard& tablet) {
          tablet.replicas.checkpoint_high_watermarks();
          return true;
        },
        false);
  }
  checkpointed_();
  for (const auto& directory : directories_.all())
    warn("high watermark checkpoint", co_await directory->checkpoint_high_watermarks(scope_.loop()));
}

Task<void> Maintenance::write_recovery_points() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(shard, [](TabletShard& tablet) { return flush(tablet); }, false);
  }
  for (const auto& directory : directories_.all())
    warn("recovery point checkpoint", co_await directory->checkpoint_recovery_points(scope_.loop()));
}

Task<void> Maintenance::check_logs() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [](TabletShard& tablet) {
          tablet.replicas.check_logs();
          return true;
        },
        false);
  }
}

Task<void> Maintenance::review_in_sync() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [](TabletShard& tablet) {
          tablet.replicas.review_in_sync();
          return true;
        },
        false);
  }
}

Task<void> Maintenance::expire_writers() {
  const model::Timestamp now = services_.now();
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [now](TabletShard& tablet) {
          tablet.replicas.expire_writers(now);
          return true;
        },
        false);
  }
}

Task<void> Maintenance::expire_segments() {
  const model::Timestamp now = services_.now();
  const bool roll = options_.get(option::kLogRetentionRollActiveSegment);
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    if (replica::expires_logs_on_time(options_))
      co_await services_.tablet(
          shard, [now](TabletShard& tablet) { return roll_aged_segments(tablet, now); }, false);
    co_await services_.tablet(
        shard, [now, roll](TabletShard& tablet) { return expire(tablet, now, roll); }, false);
  }
  for (const auto& directory : directories_.all()) co_await directory->wipe_journals(scope_.loop());
}

Task<void> Maintenance::purge_stores() { return purge_kv_stores(services_, scope_); }

Task<void> Maintenance::expire_scanners() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(shard, [](TabletShard& tablet) { return expire_scanners_of(tablet); }, false);
  }
}

Task<void> Maintenance::remove_orphans() {
  const model::Timestamp before = services_.now() - options_.get(option::kOrphansKeepTime).count();
  size_t all_left = 0;
  for (const auto& directory : directories_.all()) {
    auto left = co_await async::run_on(services_.runtime().pool(), scope_.loop(),
                                       [&directory, before] { return directory->remove_set_aside(before); });
    if (left.ok()) all_left += *left;
    warn("removing logs of dropped tables", left.ok() ? Status() : Status(left.error()));
  }
  tablet_metrics_.orphans.set(static_cast<double>(all_left));
}

Task<void> Maintenance::flush_idle_states() {
  co_await async::run_on(services_.runtime().pool(), scope_.loop(), [this] {
    stores_.flush_idle();
    return true;
  });
}

Task<void> Maintenance::rebalance_row_caches() {
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    co_await services_.tablet(
        shard,
        [](TabletShard& tablet) {
          tablet.replicas.rebalance_row_cache();
          return true;
        },
        false);
  }
}

Task<void> Maintenance::sample_metrics() {
  replica::ReplicaCounts sum;
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    auto counts = co_await services_.tablet(
        shard, [](TabletShard& tablet) { return tablet.replicas.counts(); }, replica::ReplicaCounts());
    sum.online += counts.online;
    sum.leaders += counts.leaders;
    sum.offline += counts.offline;
    sum.under_replicated += counts.under_replicated;
    sum.under_min_isr += counts.under_min_isr;
    sum.at_min_isr += counts.at_min_isr;
    sum.writers += counts.writers;
    sum.log_bytes += counts.log_bytes;
    sum.damaged_segments += counts.damaged_segments;
    sum.buffered_bytes += counts.buffered_bytes;
    sum.cached_row_bytes += counts.cached_row_bytes;
    sum.refused_puts += counts.refused_puts;
    sum.max_pressure = std::max(sum.max_pressure, counts.max_pressure);
  }
  tablet_metrics_.replicas.set(static_cast<double>(sum.online));
  tablet_metrics_.leaders.set(static_cast<double>(sum.leaders));
  tablet_metrics_.offline.set(static_cast<double>(sum.offline));
  tablet_metrics_.under_replicated.set(static_cast<double>(sum.under_replicated));
  tablet_metrics_.under_min_isr.set(static_cast<double>(sum.under_min_isr));
  tablet_metrics_.at_min_isr.set(static_cast<double>(sum.at_min_isr));
  tablet_metrics_.writers.set(static_cast<double>(sum.writers));
  tablet_metrics_.log_bytes.set(static_cast<double>(sum.log_bytes));
  tablet_metrics_.damaged.set(static_cast<double>(sum.damaged_segments));
  tablet_metrics_.buffered_bytes.set(static_cast<double>(sum.buffered_bytes));
  tablet_metrics_.cached_rows.set(static_cast<double>(sum.cached_row_bytes));
  tablet_metrics_.refused_puts.set(static_cast<double>(sum.refused_puts));
  tablet_metrics_.max_pressure.set(sum.max_pressure);
  tablet_metrics_.open_files.set(static_cast<double>(directories_.all().front()->files().open_files()));
  const kv::Stores::Memory states = stores_.memory();
  tablet_metrics_.state_buffers.set(static_cast<double>(states.write_buffers));
  tablet_metrics_.state_cache.set(static_cast<double>(states.cache));
  stores_.limit_writing(options_.get(option::kKvRateLimit).bytes);
  metrics_.sample();
}

}  // namespace strom::server

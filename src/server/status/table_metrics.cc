#include "server/status/table_metrics.h"

#include <algorithm>

#include "base/logging.h"
#include "server/core/metrics_text.h"

namespace strom::server {

namespace {

constexpr size_t kSamplesPerMinute = 60 / MetricRegistry::kSampleIntervalSeconds;

// Adds the current totals to `history`, and returns their growth over the last minute.
RatedCounts advance_rates(std::deque<RatedCounts>& history, const replica::Traffic& traffic,
                          const UploadTotals& uploads) {
  history.push_back({.rows_in = traffic.writes.rows,
                     .bytes_in = traffic.writes.bytes,
                     .bytes_out = traffic.bytes_out,
                     .writes = traffic.writes.latency.count() + traffic.writes.failures,
                     .failed_writes = traffic.writes.failures,
                     .fetches = traffic.fetches.count(),
                     .upload_bytes = uploads.bytes,
                     .uploads = uploads.segments,
                     .upload_errors = uploads.errors});
  if (history.size() > kSamplesPerMinute + 1) history.pop_front();
  RatedCounts growth = history.back();
  for (const auto count : {&RatedCounts::rows_in, &RatedCounts::bytes_in, &RatedCounts::bytes_out,
                           &RatedCounts::writes, &RatedCounts::failed_writes, &RatedCounts::fetches,
                           &RatedCounts::upload_bytes, &RatedCounts::uploads, &RatedCounts::upload_errors}) {
    // A table that is dropped during a sample has lost its totals.
    growth.*count = std::max<int64_t>(growth.*count - history.front().*count, 0);
  }
  return growth;
}

// Nothing if `now` has not grown from `before`: the replica was reopened in between.
std::optional<replica::LatencyHistogram> latencies_since(const replica::LatencyHistogram& before,
                                                         replica::LatencyHistogram now) {
  for (size_t i = 0; i < now.counts.size(); ++i) {
    now.counts[i] -= before.counts[i];
    if (now.counts[i] < 0) return std::nullopt;
  }
  return now;
}

}  // namespace

std::vector<const ReplicaSample*> exported_buckets(const std::vector<ReplicaSample>& replicas, size_t limit) {
  // The samples are large, so the sort works on copies of their keys.
  std::vector<std::tuple<int64_t, int64_t, int32_t, const ReplicaSample*>> keys;
  for (const ReplicaSample& replica : replicas) {
    const model::TableBucket& id = replica.bucket;
    if (replica.leader)
      keys.emplace_back(id.table.value, id.partition ? -id.partition->value : 0, id.bucket.value, &replica);
  }
  std::ranges::sort(keys);
  std::vector<const ReplicaSample*> leaders;
  leaders.reserve(keys.size());
  for (const auto& key : keys) leaders.push_back(std::get<const ReplicaSample*>(key));
  if (leaders.size() <= limit) return leaders;
  std::vector<std::pair<size_t, size_t>> turns;  // position within its table, and among all
  turns.reserve(leaders.size());
  for (size_t i = 0; i < leaders.size(); ++i) {
    const bool same_table = i > 0 && leaders[i]->bucket.table == leaders[i - 1]->bucket.table;
    turns.emplace_back(same_table ? turns.back().first + 1 : 0, i);
  }
  std::ranges::sort(turns);
  std::vector<const ReplicaSample*> chosen(limit);
  for (size_t i = 0; i < limit; ++i) chosen[i] = leaders[turns[i].second];
  return chosen;
}

TableMetrics::TableMetrics(const Services& services, const Options& options, MetricRegistry& registry)
    : services_(services),
      server_label_(metric_label("server_id", fmt::to_string(services.facts().server.value))),
      max_tables_(static_cast<size_t>(options.get(option::kMetricsMaxTables))),
      max_buckets_(static_cast<size_t>(options.get(option::kMetricsMaxBuckets))),
      collector_(std::make_shared<const MetricCollector>([published = published_](std::string& text) {
        std::unique_lock lock(published->mutex);
        const auto series = published->series;
        lock.unlock();
        render_traffic_series(*series, text);
      })),
      scope_(services.loop()) {
  publish(ServerSample());
  registry.add_collector(collector_);
}

async::Task<void> TableMetrics::run() {
  const std::chrono::seconds interval(MetricRegistry::kSampleIntervalSeconds);
  do {
    const auto sample = co_await sample_server(services_);
    if (sample.ok()) publish(*sample);
  } while (co_await async::sleep_for(scope_.loop(), interval, &scope_.stop_source()) ==
           async::WaitResult::kTimeout);
}

std::string TableMetrics::labels_of(const model::TablePath& table) const {
  return fmt::format("{},{},{}", metric_label("database", table.database), server_label_,
                     metric_label("table", table.table));
}

// A replica's totals start again when it is reopened; a table's must not.
void TableMetrics::count_uploads(const ServerSample& sample) {
  std::map<model::TableBucket, UploadTotals> current;
  for (const ReplicaSample& replica : sample.replicas) {
    const remote::TieringStats& stats = replica.remote;
    if (stats.uploaded_segments == 0 && stats.errors == 0) continue;
    const UploadTotals now{static_cast<int64_t>(stats.uploaded_bytes),
                           static_cast<int64_t>(stats.uploaded_segments), static_cast<int64_t>(stats.errors),
                           stats.upload_time.count()};
    const UploadTotals& before = uploads_[replica.bucket];
    UploadTotals& table = tables_[replica.bucket.table].uploads;
    for (const auto count :
         {&UploadTotals::bytes, &UploadTotals::segments, &UploadTotals::errors, &UploadTotals::time_ns}) {
      table.*count += now.*count >= before.*count ? now.*count - before.*count : now.*count;
    }
    current.emplace(replica.bucket, now);
  }
  uploads_ = std::move(current);
}

// Here the counts of all shards meet, so that each table gets one warning.
void TableMetrics::warn_of_misrouted_keys(const ServerSample& sample) {
  for (const auto& [id, table] : sample.tables) {
    if (table.traffic.misrouted_keys + table.traffic.misrouted_lookups == 0 ||
        std::exchange(tables_[id].warned_of_misrouted_keys, true))
      continue;
    log_warn("server", "keys were sent to the wrong bucket, run strom doctor table={} keys={} lookups={}",
             table.path, table.traffic.misrouted_keys, table.traffic.misrouted_lookups);
  }
}

// A bucket that was never written needs no window.
replica::LatencyHistogram TableMetrics::recent_latencies(const ReplicaSample& replica) {
  const replica::LatencyHistogram& all = replica.writes.latency;
  if (all.count() == 0) return all;
  LatencyWindow& window = windows_[replica.bucket];
  if (samples_ % kSamplesPerMinute == 0) window.shown_from = std::exchange(window.filling_from, all);
  const auto since = latencies_since(window.shown_from, all);
  if (!since) window = LatencyWindow();
  window.sample = samples_;
  return since.value_or(all);
}

void TableMetrics::add_buckets(const ServerSample& sample, TrafficSeries& series) {
  ++samples_;
  const auto exported = exported_buckets(sample.replicas, max_buckets_);
  series.buckets.reserve(exported.size());
  for (const ReplicaSample* replica : exported) {
    const auto [labels, added] = series.table_labels.try_emplace(replica->bucket.table);
    if (added) labels->second = labels_of(sample.tables.at(replica->bucket.table).path);
    const replica::LatencyHistogram recent = recent_latencies(*replica);
    series.buckets.push_back(
        {.bucket = replica->bucket,
         .partition = replica->partition,
         .writes = replica->writes.latency.count(),
         .write_time_ns = replica->writes.latency.sum_ns,
         .bytes_in = replica->writes.bytes,
         .log_end = replica->log_end,
         .segments = replica->segments,
         .log_bytes = replica->log_bytes,
         .kv_bytes = replica->kv_bytes,
         .remote_bytes = replica->remote.remote_bytes,
         .backlog_bytes = replica->remote.backlog_bytes,
         .lake_pending = replica->lake_end ? std::optional(replica->lake_pending()) : std::nullopt,
         .write_p50_ms = latency_quantile_ms(recent, 0.5),
         .write_p99_ms = latency_quantile_ms(recent, 0.99)});
  }
  series.omitted_buckets = static_cast<size_t>(sample.totals.leaders) - exported.size();
  std::erase_if(windows_, [this](const auto& entry) { return entry.second.sample != samples_; });
}

void TableMetrics::publish(const ServerSample& sample) {
  std::erase_if(tables_, [&](const auto& entry) { return !sample.tables.contains(entry.first); });
  count_uploads(sample);
  warn_of_misrouted_keys(sample);
  auto series = std::make_shared<TrafficSeries>();
  series->server = {.labels = server_label_,
                    .traffic = sample.traffic,
                    .totals = sample.totals,
                    .last_minute = advance_rates(server_.counts, sample.traffic, server_.uploads)};
  for (const auto& [id, table] : sample.tables) {
    if (series->tables.size() == max_tables_) break;
    History& history = tables_[id];
    series->tables.push_back({.labels = labels_of(table.path),
                              .has_primary_key = table.has_primary_key,
                              .has_lake = table.has_lake,
                              .traffic = table.traffic,
                              .totals = table.totals,
                              .uploads = history.uploads,
                              .last_minute = advance_rates(history.counts, table.traffic, history.uploads)});
  }
  series->omitted_tables = sample.tables.size() - series->tables.size();
  add_buckets(sample, *series);
  const std::lock_guard lock(published_->mutex);
  published_->series = std::move(series);
}

}  // namespace strom::server

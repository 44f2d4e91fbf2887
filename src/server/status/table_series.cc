#include "server/status/table_series.h"

#include <span>

#include "server/core/metrics_text.h"

namespace strom::server {

namespace {

// Writes families whose names start with `prefix`, each with a series for every item that `keep` accepts.
template <class Item>
class FamilyWriter {
 public:
  using Filter = bool (*)(const Item&);
  FamilyWriter(MetricsText& text, std::string prefix, std::span<const Item> items, Filter keep = nullptr)
      : text_(text), prefix_(std::move(prefix)), items_(items), keep_(keep) {}

  FamilyWriter where(Filter keep) const { return FamilyWriter(text_, prefix_, items_, keep); }

  template <class Write>
  void each(const char* name, std::string_view type, std::string_view help, Write write) const {
    text_.family(prefix_ + name, type, help);
    for (const Item& item : items_) {
      if (keep_ == nullptr || keep_(item)) write(text_, item);
    }
  }
  template <class Value>
  void gauge(const char* name, std::string_view help, Value value) const {
    number(name, "gauge", help, value);
  }
  template <class Value>
  void counter(const char* name, std::string_view help, Value value) const {
    number(name, "counter", help, value);
  }
  void rate(const char* name, std::string_view help, int64_t RatedCounts::* count) const {
    gauge(name, help,
          [count](const Item& item) { return static_cast<double>(item.last_minute.*count) / 60; });
  }
  template <class Value>
  void histogram(const char* name, std::string_view help, Value value) const {
    each(name, "histogram", help,
         [&](MetricsText& text, const Item& item) { text.histogram_ms(item.labels, value(item)); });
  }

 private:
  template <class Value>
  void number(const char* name, std::string_view type, std::string_view help, Value value) const {
    each(name, type, help, [&](MetricsText& text, const Item& item) {
      text.sample(item.labels, static_cast<double>(value(item)));
    });
  }

  MetricsText& text_;
  std::string prefix_;
  std::span<const Item> items_;
  Filter keep_;
};

using TableFamilies = FamilyWriter<TableSeries>;

void write_index_families(const TableFamilies& indexed) {
  indexed.gauge("indexSize", "Size of the secondary indexes of the led buckets, in bytes.",
                [](const TableSeries& t) { return t.totals.index_bytes; });
  indexed.gauge("incompleteIndexes",
                "Number of secondary indexes of led buckets that are being built or repaired.",
                [](const TableSeries& t) { return t.totals.incomplete_indexes; });
  indexed.counter("indexLookupsTotal", "Number of lookups by a secondary index, counted per bucket and page.",
                  [](const TableSeries& t) { return t.traffic.indexes.lookups; });
  indexed.counter(
      "indexScansTotal",
      "Number of index lookups that scanned a bucket, because its index was incomplete or too many "
      "rows matched.",
      [](const TableSeries& t) { return t.traffic.indexes.scans; });
  indexed.counter("indexEntriesReadTotal", "Number of entries that lookups read from secondary indexes.",
                  [](const TableSeries& t) { return t.traffic.indexes.entries_read; });
  indexed.counter("indexRowsReadTotal", "Number of rows that index lookups examined.",
                  [](const TableSeries& t) { return t.traffic.indexes.rows_read; });
}

// What both the server and each table have.
void write_traffic_families(const TableFamilies& all, const TableFamilies& keyed, const TableFamilies& lake) {
  all.rate("messagesInPerSecond", "Number of rows written by clients.", &RatedCounts::rows_in);
  all.rate("bytesInPerSecond", "Bytes of record batches written by clients.", &RatedCounts::bytes_in);
  all.rate("bytesOutPerSecond", "Bytes of records that clients fetched or looked up.",
           &RatedCounts::bytes_out);
  all.counter("messagesInTotal", "Number of rows written by clients.",
              [](const TableSeries& t) { return t.traffic.writes.rows; });
  all.counter("messagesOutTotal", "Number of rows that clients fetched or looked up.",
              [](const TableSeries& t) { return t.traffic.rows_out; });
  all.counter("bytesInTotal", "Bytes of record batches written by clients.",
              [](const TableSeries& t) { return t.traffic.writes.bytes; });
  all.counter("bytesOutTotal", "Bytes of records that clients fetched or looked up.",
              [](const TableSeries& t) { return t.traffic.bytes_out; });
  all.counter("writeErrorsTotal", "Number of appends and puts that a replica rejected or that timed out.",
              [](const TableSeries& t) { return t.traffic.writes.failures; });
  keyed.counter("misroutedKeysTotal",
                "Number of upserts and deletes that clients sent to another bucket than their key's.",
                [](const TableSeries& t) { return t.traffic.misrouted_keys; });
  keyed.counter("misroutedLookupsTotal",
                "Number of keys and prefixes that clients looked up in another bucket than their own.",
                [](const TableSeries& t) { return t.traffic.misrouted_lookups; });
  all.histogram("writeTimeMs",
                "Latency of an append or put to one bucket, with replication, in milliseconds.",
                [](const TableSeries& t) { return t.traffic.writes.latency; });
  all.histogram("fetchTimeMs", "Time to read one bucket's records for a client, in milliseconds.",
                [](const TableSeries& t) { return t.traffic.fetches; });
  keyed.histogram("lookupTimeMs", "Latency of a lookup or prefix lookup in one bucket, in milliseconds.",
                  [](const TableSeries& t) { return t.traffic.lookups; });
  lake.gauge("lakePendingRecords",
             "Lake tiering backlog: number of records of led buckets that the lake lacks.",
             [](const TableSeries& t) { return t.totals.lake_pending; });
  lake.gauge(
      "lakeLagSeconds", "Lake tiering lag: age of the oldest record of led buckets that the lake lacks.",
      [](const TableSeries& t) { return std::chrono::duration<double>(t.totals.max_lake_lag).count(); });
}

void write_table_families(const TableFamilies& all) {
  const TableFamilies keyed = all.where([](const TableSeries& t) { return t.has_primary_key; });
  const TableFamilies logs = all.where([](const TableSeries& t) { return !t.has_primary_key; });
  write_traffic_families(all, keyed, all.where([](const TableSeries& t) { return t.has_lake; }));
  write_index_families(all.where([](const TableSeries& t) {
    return t.totals.index_bytes > 0 || t.totals.incomplete_indexes > 0 || t.traffic.indexes.lookups > 0;
  }));
  logs.rate("totalProduceLogRequestsPerSecond", "Number of appends, counted per bucket.",
            &RatedCounts::writes);
  logs.rate("failedProduceLogRequestsPerSecond", "Number of failed appends, counted per bucket.",
            &RatedCounts::failed_writes);
  all.rate("totalFetchLogRequestsPerSecond",
           "Number of client fetches that found records, counted per bucket.", &RatedCounts::fetches);
  all.gauge("logSize", "Size of the local logs of the led buckets, in bytes.",
            [](const TableSeries& t) { return t.totals.log_bytes; });
  keyed.gauge("kvSize", "Size of the KV stores of the led buckets, in bytes.",
              [](const TableSeries& t) { return t.totals.kv_bytes; });
  all.gauge("remoteLogSize", "Size of the remote logs of the led buckets, in bytes.",
            [](const TableSeries& t) { return t.totals.remote_bytes; });
  all.gauge("remoteLogBacklogBytes", "Upload backlog: bytes of closed segments that remote storage lacks.",
            [](const TableSeries& t) { return t.totals.backlog_bytes; });
  all.rate("remoteLogCopyBytesPerSecond", "Bytes uploaded to remote storage.", &RatedCounts::upload_bytes);
  all.rate("remoteLogCopyRequestsPerSecond", "Number of log segments uploaded.", &RatedCounts::uploads);
  all.rate("remoteLogCopyErrorPerSecond", "Failed upload attempts per second.", &RatedCounts::upload_errors);
  all.counter("remoteLogCopyBytesTotal", "Bytes uploaded to remote storage.",
              [](const TableSeries& t) { return t.uploads.bytes; });
  all.counter("remoteLogCopyErrorsTotal", "Number of failed tiering attempts.",
              [](const TableSeries& t) { return t.uploads.errors; });
  all.each("remoteLogCopyTimeMs", "summary", "Upload time of a log segment, in milliseconds; no quantiles.",
           [](MetricsText& text, const TableSeries& t) {
             text.totals(t.labels, static_cast<double>(t.uploads.time_ns) / 1e6, t.uploads.segments);
           });
}

struct LabeledBucket : BucketSeries {
  std::string labels;
};

std::vector<LabeledBucket> labeled_buckets(const TrafficSeries& series) {
  std::vector<LabeledBucket> labeled;
  labeled.reserve(series.buckets.size());
  for (const BucketSeries& one : series.buckets) {
    labeled.push_back(
        {one, fmt::format("bucket=\"{}\",{},{}", one.bucket.bucket, metric_label("partition", one.partition),
                          series.table_labels.at(one.bucket.table))});
  }
  return labeled;
}

void write_bucket_families(const FamilyWriter<LabeledBucket>& all) {
  all.each("writeTimeMs", "summary",
           "Write latency of the bucket, with replication, in milliseconds: p50 and p99.",
           [](MetricsText& text, const LabeledBucket& b) {
             text.quantile(b.labels, R"(quantile="0.5")", b.write_p50_ms);
             text.quantile(b.labels, R"(quantile="0.99")", b.write_p99_ms);
             text.totals(b.labels, static_cast<double>(b.write_time_ns) / 1e6, b.writes);
           });
  all.counter("bytesInTotal", "Bytes of record batches written by clients.",
              [](const LabeledBucket& b) { return b.bytes_in; });
  all.gauge("log_endOffset", "Log end offset.", [](const LabeledBucket& b) { return b.log_end.value; });
  all.gauge("log_numSegments", "Number of local log segments.",
            [](const LabeledBucket& b) { return b.segments; });
  all.gauge("logicalStorage_logSize", "Size of the local log, in bytes.",
            [](const LabeledBucket& b) { return b.log_bytes; });
  all.where([](const LabeledBucket& b) { return b.kv_bytes.has_value(); })
      .gauge("logicalStorage_kvSize", "Size of the KV store's SST files and active memtable, in bytes.",
             [](const LabeledBucket& b) { return *b.kv_bytes; });
  all.gauge("remoteLog_size", "Size of the remote log, in bytes.",
            [](const LabeledBucket& b) { return b.remote_bytes; });
  all.gauge("remoteLog_backlogBytes", "Upload backlog: bytes of closed segments that remote storage lacks.",
            [](const LabeledBucket& b) { return b.backlog_bytes; });
  all.where([](const LabeledBucket& b) { return b.lake_pending.has_value(); })
      .gauge("lakeTiering_pendingRecords", "Lake tiering backlog: number of records that the lake lacks.",
             [](const LabeledBucket& b) { return *b.lake_pending; });
}

}  // namespace

void render_traffic_series(const TrafficSeries& series, std::string& out) {
  constexpr size_t kUsualBucketBytes = 2000;
  constexpr size_t kUsualTableBytes = 10'000;
  out.reserve(out.size() + series.buckets.size() * kUsualBucketBytes +
              (series.tables.size() + 2) * kUsualTableBytes);
  MetricsText text(out);
  const TableFamilies server(text, "fluss_tabletserver_", std::span(&series.server, 1));
  write_traffic_families(server, server, server);
  write_index_families(server);
  server.gauge("metricsOmittedTables",
               "Number of tables without metrics because of strom.metrics.max-tables.",
               [&](const TableSeries&) { return series.omitted_tables; });
  server.gauge("metricsOmittedBuckets",
               "Number of led buckets without metrics because of strom.metrics.max-buckets.",
               [&](const TableSeries&) { return series.omitted_buckets; });
  write_table_families({text, "fluss_tabletserver_table_", series.tables});
  const std::vector<LabeledBucket> buckets = labeled_buckets(series);
  write_bucket_families({text, "fluss_tabletserver_table_bucket_", buckets});
}

}  // namespace strom::server

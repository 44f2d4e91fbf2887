// The values of the per-server, per-table and per-bucket traffic metrics at one moment, and their names.
// Values, any thread. Upstream counterparts: TableMetricGroup, BucketMetricGroup, MetricNames.
#pragma once

#include <string>
#include <vector>

#include "server/status/sample.h"

namespace strom::server {

struct UploadTotals {
  int64_t bytes = 0;
  int64_t segments = 0;
  int64_t errors = 0;
  int64_t time_ns = 0;
};

// The counters of which Fluss exports rates: totals, or what was added in the last minute.
struct RatedCounts {
  int64_t rows_in = 0;
  int64_t bytes_in = 0;
  int64_t bytes_out = 0;
  int64_t writes = 0;
  int64_t failed_writes = 0;
  int64_t fetches = 0;
  int64_t upload_bytes = 0;
  int64_t uploads = 0;
  int64_t upload_errors = 0;
};

// Of a table, or of the whole server.
struct TableSeries {
  std::string labels;
  bool has_primary_key = false;
  bool has_lake = false;
  replica::Traffic traffic;
  LeaderTotals totals;
  UploadTotals uploads;
  RatedCounts last_minute;
};

// Its labels are formatted only when the metrics are scraped.
struct BucketSeries {
  model::TableBucket bucket;
  std::string partition;
  int64_t writes = 0;
  int64_t write_time_ns = 0;
  int64_t bytes_in = 0;
  model::Offset log_end;
  int32_t segments = 0;
  int64_t log_bytes = 0;
  std::optional<int64_t> kv_bytes;
  uint64_t remote_bytes = 0;
  uint64_t backlog_bytes = 0;
  std::optional<int64_t> lake_pending;
  double write_p50_ms = 0;
  double write_p99_ms = 0;
};

struct TrafficSeries {
  TableSeries server;
  std::vector<TableSeries> tables;
  std::vector<BucketSeries> buckets;
  std::map<model::TableId, std::string> table_labels;  // of the tables of `buckets`
  size_t omitted_tables = 0;
  size_t omitted_buckets = 0;
};

// Families without series are written too, so that the page lists every metric.
void render_traffic_series(const TrafficSeries& series, std::string& out);

}  // namespace strom::server

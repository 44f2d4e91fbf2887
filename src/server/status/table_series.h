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

struct BucketSeries {
  std::string labels;
  ReplicaSample replica;
  double write_p50_ms = 0;
  double write_p99_ms = 0;
};

struct TrafficSeries {
  TableSeries server;
  std::vector<TableSeries> tables;
  std::vector<BucketSeries> buckets;
  size_t omitted_tables = 0;
  size_t omitted_buckets = 0;
};

// Families without series are written too, so that the page lists every metric.
void render_traffic_series(const TrafficSeries& series, std::string& out);

}  // namespace strom::server

// A copy of the offsets, sizes and counters of a tablet server's replicas, from which metrics and status
// responses are made. Taking it needs no I/O. Values, any thread.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/core/context.h"

namespace strom::server {

struct ReplicaSample {
  model::TableBucket bucket;
  std::string partition;  // its name; empty without partitions
  bool leader = false;
  std::optional<model::Offset> log_start;  // unknown until the remote manifest is loaded
  model::Offset local_start;
  model::Offset high_watermark;
  model::Offset log_end;
  model::Timestamp last_write;
  bool is_topic = false;
  int64_t log_bytes = 0;
  int32_t segments = 0;
  std::optional<int64_t> kv_bytes;  // while the KV store is open
  int64_t index_bytes = 0;
  int32_t incomplete_indexes = 0;
  std::optional<int64_t> rows;
  std::optional<model::Offset> standby_offset;
  std::optional<model::Offset> lake_end;  // of the leader of a lake table
  Millis lake_lag{0};                     // the age of the oldest row that the lake lacks
  remote::TieringStats remote;
  replica::WriteTraffic writes;
  model::Offset readable_end{0};
  bool has_transactions = false;

  int64_t lake_pending() const { return lake_end ? std::max<int64_t>(readable_end - *lake_end, 0) : 0; }
};

// Sums over leader replicas.
struct LeaderTotals {
  void add(const ReplicaSample& replica);

  int32_t leaders = 0;
  int64_t rows = 0;
  int64_t log_bytes = 0;
  int64_t kv_bytes = 0;
  int64_t index_bytes = 0;
  int32_t incomplete_indexes = 0;
  int64_t remote_bytes = 0;
  int64_t backlog_bytes = 0;
  int64_t lake_pending = 0;
  Millis max_lake_lag{0};
  int64_t max_bucket_bytes = 0;
  int64_t max_bucket_rows = 0;
  int32_t failing_uploads = 0;
  // Of one failing bucket.
  std::string upload_error;
  Cause upload_cause = Cause::kNone;
  bool unshared = false;
  bool has_transactions = false;  // `rows` lacks the buckets that have them
};

struct TableSample {
  model::TablePath path;
  bool has_primary_key = false;
  bool has_lake = false;
  replica::Traffic traffic;
  LeaderTotals totals;
};

// The leaders whose newest commit timestamp is ahead of the clock.
struct FutureTimestamps {
  void add(const ReplicaSample& replica, model::Timestamp now);

  size_t buckets = 0;
  // Of the bucket that is furthest ahead.
  Millis lead{0};
  model::TableId table;
};

struct ServerTotals {
  std::map<model::TableId, TableSample> tables;  // those with a replica here
  replica::Traffic traffic;
  LeaderTotals totals;
  size_t online_replicas = 0;
  size_t offline_replicas = 0;
  int64_t log_bytes = 0;  // of all online replicas
  FutureTimestamps future;
};

struct ServerSample : ServerTotals {
  // The leaders, and the followers that count uploads from when they led.
  std::vector<ReplicaSample> replicas;
};

// On the replica's shard.
ReplicaSample sample_replica(replica::Replica& replica, model::Timestamp now);

// These ask every shard, and fail if one is stopping.
async::Task<Result<ServerSample>> sample_server(const Services& services);
async::Task<Result<ServerTotals>> sample_totals(const Services& services);

}  // namespace strom::server

// Feed: mirrors one table. It works in sessions: each checks both sides, and continues at the last checkpoint
// until anything fails. Lives on: the worker's loop. Rationale: docs/decisions/0112-mirrored-tables.md.
//     feed.cc          sessions, syncs and the promotion
//     feed_source.cc   lists the source's partitions, and checks their history
//     feed_report.cc   the status
#pragma once

#include "ingest/table_mirror/deleted_rows.h"
#include "ingest/table_mirror/lake_start.h"
#include "ingest/table_mirror/row_copy.h"
#include "ingest/table_mirror/target_table.h"

namespace strom::ingest::table_mirror {

class Feed final : public Target {
 public:
  // The stored checkpoint must have the table.
  Feed(FeedContext& context, const std::string& source);

  // Returns false if the table has neither a target nor a source, so that the pipeline may forget it.
  async::Task<bool> run() override;
  TargetStatus status() const override;

 private:
  void follow_orders();
  bool must_resync() const {
    return worker_.pipeline().resync_revision(table_.state.target) > table_.state.resync;
  }
  async::Task<Status> run_session();
  async::Task<Result<bool>> open();
  async::Task<Status> begin_resync(const model::TableInfo& source,
                                   const std::optional<model::TableInfo>& target);
  async::Task<Status> tend();
  async::Task<Status> step();
  async::Task<Status> acknowledge();
  async::Task<void> end_session();
  void take_outcome(const Status& outcome, int64_t sync);
  async::Task<void> rest(async::Duration duration, int64_t sync);

  async::Task<Status> survey();
  async::Task<Status> release_partitions(const std::vector<SourcePartition>& listed,
                                         const model::TableInfo& target);
  async::Task<Status> count_deleted_rows(const model::TableInfo& target);
  async::Task<Status> verify_history();
  async::Task<Status> verify_partition(Partition& partition);
  Status take_expiry(Partition& partition, size_t bucket, const BucketFacts& facts);
  async::Task<Status> admit_partitions();
  async::Task<Result<bool>> admit(Partition& partition);
  async::Task<Status> watch();

  void report_ends(Millis asked);

  FeedContext& context_;
  Worker& worker_;
  SourceCluster& source_;
  FeedState table_;
  RowCopy rows_{table_};
  TargetTable target_{table_};
  LakeStart lake_{table_};

  std::string failure_;  // of the last session, until one makes progress
  async::Instant failing_since_{};
  int refusals_ = 0;          // sessions in a row that ended with an error for which stops_table() holds
  bool refused_row_ = false;  // Only a restart of the worker tries that row again.
  std::optional<async::Instant> shorter_since_;
  bool abandoned_ = false;
  bool gone_ = false;
  std::vector<std::string> released_;
  DeletionWarning deletions_;
  std::optional<std::map<std::string, int64_t>> promoted_offsets_;  // by model::shard_name()
  int64_t synced_ = 0;  // The target has all that its source had at this sync.
  int64_t tried_ = 0;   // The last session began after the request of this sync.
  std::optional<int64_t> lag_records_;
  int64_t arrived_ms_ = worker_.wall_ms();  // The target has what the source had at this time.
};

}  // namespace strom::ingest::table_mirror

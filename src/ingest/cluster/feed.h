// Feed: mirrors one table. It works in sessions: each checks both sides, and continues at the last checkpoint
// until anything fails. Lives on: the worker's loop. Rationale: docs/decisions/0112-mirrored-tables.md.
//     feed.cc          sessions, checkpoints, syncs and the promotion
//     feed_target.cc   creates the target, and follows columns and options
//     feed_source.cc   lists the source's partitions, and checks their history
//     feed_rows.cc     copies rows, and follows the logs
//     feed_report.cc   the status
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "client/log_scanner.h"
#include "client/row_router.h"
#include "ingest/cluster/bucket_copy.h"
#include "ingest/cluster/history.h"
#include "ingest/cluster/slots.h"
#include "ingest/cluster/state.h"
#include "ingest/cluster/target_options.h"
#include "ingest/mirror/promotion.h"
#include "ingest/supervisor.h"

namespace strom::ingest::cluster {

using Checkpoints = StoredStates<TableState>;

// What the feeds of one pipeline share.
struct FeedContext {
  Supervisor& supervisor;
  SourceCluster& source;
  Checkpoints& checkpoints;
  Slots copies{2};
  Slots backlogs{8};
  size_t feeds = 0;  // that were ever started
};

class Feed final : public Target {
 public:
  // The stored checkpoint must have the table.
  Feed(FeedContext& context, const std::string& source);

  // The pipeline may forget a table without a target, and with nothing to create one from.
  async::Task<bool> run() override;
  TargetStatus status() const override;

 private:
  struct Bucket {
    BucketCursor cursor;
    int64_t acknowledged = 0;
    int64_t goal = 0;     // of the sync in progress
    int64_t fsynced = 0;  // only in a source of this cluster
  };
  struct Partition {
    SourcePartition source;  // Fetches raise its ends.
    std::vector<Bucket> buckets = {};
    std::unique_ptr<client::SourceWriter> writer = nullptr;
    bool dirty = false;  // The writer has taken rows since the last checkpoint.
    bool following = false;
  };
  struct Copy {
    std::string partition;
    size_t bucket = 0;
    std::unique_ptr<BucketCopy> rows;
    int64_t count = 0;
  };
  // All that a failure discards.
  struct Session {
    model::TableInfo source;
    TargetSite site = {};
    std::optional<client::RowRouter> router = {};  // only for a primary-key table
    std::map<std::string, Partition> partitions = {};
    std::unique_ptr<client::LogScanner> scanner = nullptr;
    std::optional<Copy> copy = {};
    bool copied = false;                               // A bucket's copy has ended since the last checkpoint.
    std::optional<async::Instant> backlog_since = {};  // It has one of FeedContext::backlogs.
    async::Instant opened{};
    async::Instant surveyed{};
    async::Instant next_survey{};
    async::Instant next_checkpoint{};
    int64_t sync = 0;  // for which the buckets have their goals
  };

  // --- feed.cc
  bool stopping() const { return context_.supervisor.stopping(); }
  async::Instant now() const { return worker_.loop().now(); }
  void follow_orders();
  bool must_resync() const { return worker_.pipeline().resync_revision(state_.target) > state_.resync; }
  async::Task<Status> run_session();
  async::Task<Status> tend();
  async::Task<Status> step();
  async::Task<Status> acknowledge();
  async::Task<Status> checkpoint();
  async::Task<Status> store();
  async::Task<void> end_session();
  void take_outcome(const Status& outcome, int64_t sync);
  async::Task<void> rest(async::Duration duration, int64_t sync);
  // Stops the table until a resync.
  Error broken(std::string_view cause);
  Error needs_resync(std::string_view cause) const;

  // --- feed_target.cc
  async::Task<Result<bool>> open();
  async::Task<Status> begin_resync(const model::TableInfo& source,
                                   const std::optional<model::TableInfo>& target);
  async::Task<Result<model::TableInfo>> create(const model::TableInfo& source);
  Status check_source(const model::TableInfo& source);
  Status check_target(const std::optional<model::TableInfo>& target) const;
  async::Task<Status> follow_columns(model::TableInfo target);
  async::Task<Result<model::TableInfo>> alter_columns(model::TableInfo target, model::Schema before,
                                                      model::Schema after);
  async::Task<Status> follow_options(const model::TableInfo& target);
  async::Task<Result<TargetOptions>> wanted_options(const model::TableInfo& target);
  client::Admin admin() const;

  // --- feed_source.cc
  async::Task<Status> survey();
  async::Task<Status> release_partitions(const std::vector<SourcePartition>& listed,
                                         const model::TableInfo& target);
  async::Task<Status> verify_history();
  async::Task<Status> verify_partition(Partition& partition);
  Status take_expiry(Partition& partition, size_t bucket, const BucketFacts& facts);
  async::Task<Status> admit_partitions();
  async::Task<Result<bool>> admit(Partition& partition);
  async::Task<Status> watch();

  // --- feed_rows.cc
  model::SourceId source_id(size_t bucket) const;
  async::Task<Status> open_writer(Partition& partition);
  static async::Task<void> close_writer(Partition& partition);
  async::Task<Status> copy_some();
  async::Task<Status> copy_page();
  async::Task<Status> follow_some();
  async::Task<Status> start_following();
  async::Task<void> stop_following();
  async::Task<Status> write(const client::LogRows& batch);
  async::Task<Status> fsync_source(Partition& partition);
  Status check_bucket(const Partition& partition, size_t bucket, const format::RowValue& row);
  Error diverged(const Partition& partition, size_t bucket);

  // --- feed_report.cc
  // Returns the records that the session has not read yet, or not had acknowledged.
  int64_t records_behind(bool acknowledged) const;
  bool has_pending_partitions() const;
  bool needs_copy() const;
  bool is_consistent() const;
  void report_ends(Millis asked);

  FeedContext& context_;
  Worker& worker_;
  SourceCluster& source_;
  const size_t number_;
  const std::string name_;
  const model::TablePath path_;
  TableState state_;  // It may be ahead of what the target has fsynced.
  const model::TablePath target_path_;
  mirror::PromotionGate gate_;
  std::optional<Session> session_;

  std::string failure_;  // of the last session, until one makes progress
  async::Instant failing_since_{};
  int refusals_ = 0;          // sessions in a row that ended with an error for which stops_table() holds
  bool refused_row_ = false;  // Only a restart of the worker tries that row again.
  std::optional<async::Instant> shorter_since_;
  bool abandoned_ = false;
  bool gone_ = false;
  bool lacks_lake_ = false;
  std::vector<std::string> released_;
  std::optional<std::map<std::string, int64_t>> promoted_offsets_;  // by model::shard_name()
  int64_t synced_ = 0;  // It has all that its source had at this sync, or cannot get it without a user.
  int64_t changes_ = 0;
  std::optional<int64_t> lag_records_;
  int64_t arrived_ms_ = 0;  // The target has what the source had at this time.
};

}  // namespace strom::ingest::cluster

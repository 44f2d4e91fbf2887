// FeedState: what the parts of one mirrored table share. Feed follows the source, RowCopy moves the rows, and
// TargetTable keeps the target. Lives on: the worker's loop.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "client/log_scanner.h"
#include "client/row_router.h"
#include "ingest/supervisor.h"
#include "ingest/table_mirror/bucket_copy.h"
#include "ingest/table_mirror/history.h"
#include "ingest/table_mirror/slots.h"
#include "ingest/table_mirror/state.h"
#include "ingest/table_mirror/target_options.h"
#include "ingest/topic_mirror/promotion.h"

namespace strom::ingest::table_mirror {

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
  async::Instant next_deletion_count{};
  async::Instant next_checkpoint{};
  int64_t sync = 0;  // for which the buckets have their goals
};

struct FeedState {
  // The stored checkpoint must have the table.
  FeedState(FeedContext& shared, const std::string& source);

  bool stopping() const { return context.supervisor.stopping(); }
  async::Instant now() const { return worker.loop().now(); }
  client::Admin admin() const;
  Error needs_resync(std::string_view cause) const;
  // Stops the table until a resync.
  Error broken(std::string_view cause);
  // Returns nothing if the source is gone. A rebuild follows only the table with which it began.
  async::Task<Result<std::optional<model::TableInfo>>> find_source();
  // Starts a rebuild again whose successor the coordinator has dropped, because the table has changed.
  void forget_successor();
  // Restarts a rebuild whose table has changed between the plan and the creation of its successor.
  async::Task<Status> check_rebuild_plan(const model::TableInfo& source);
  // Drops the successor of a rebuild, and returns the error that ends the session. The next one starts again.
  async::Task<Status> restart_rebuild(std::string cause);
  async::Task<Status> store();
  bool needs_copy() const;
  // `released` has the sorted names of the partitions that do not count.
  bool is_consistent(const std::vector<std::string>& released) const;

  // The calls below require a session.
  async::Task<Status> checkpoint();
  model::SourceId source_id(size_t bucket) const;
  async::Task<Status> open_writer(Partition& partition);
  static async::Task<void> close_writer(Partition& partition);
  // Returns the records that the session has not read yet, or not had acknowledged.
  int64_t records_behind(bool acknowledged) const;
  bool has_pending_partitions() const;

  FeedContext& context;
  Worker& worker;
  const std::string name;
  const model::TablePath path;
  TableState state;  // It may be ahead of what the target has fsynced.
  const model::TablePath target_path;
  const bool is_rebuild;
  topic_mirror::PromotionGate gate;
  std::optional<Session> session;
};

}  // namespace strom::ingest::table_mirror

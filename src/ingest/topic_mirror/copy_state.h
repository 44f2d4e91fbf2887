// CopyState: what the parts of one mirrored topic share. TopicCopy follows the source, RecordCopy moves the
// records, and TopicTarget keeps the target. Lives on: the worker's loop.
#pragma once

#include "client/topic_writer.h"
#include "ingest/supervisor.h"
#include "ingest/topic_mirror/groups.h"
#include "ingest/topic_mirror/promotion.h"
#include "ingest/topic_mirror/schemas.h"
#include "ingest/topic_mirror/source_fetcher.h"
#include "ingest/topic_mirror/topic_settings.h"
#include "ingest/topic_mirror/topic_state.h"

namespace strom::ingest::topic_mirror {

// What the topics of a mirror share.
struct CopyContext {
  Supervisor& supervisor;
  GroupMirror& groups;
  SchemaMirror& schemas;
  std::shared_ptr<client::SourceMemory> memory;
  // Partitions with a backlog have a consumer of their own, so they cannot crowd out the others. Both are
  // null while the source is unreachable.
  std::unique_ptr<SourceFetcher> live = nullptr;
  std::unique_ptr<SourceFetcher> backlog = nullptr;
  int64_t rounds = 0;  // the surveys that have begun
  Millis round_interval{1000};
};

struct CopiedPartition {
  // What the source has last said, in the survey `round`.
  int64_t round = 0;
  int64_t start = 0;
  int64_t end = 0;
  int64_t stable = 0;
  int64_t earlier_stable = 0;  // about a second before
  std::optional<int64_t> consumed = std::nullopt;
  bool shorter = false;     // It ended before the mirrored records.
  int64_t marked_end = -1;  // its end when the mark was checked
  int64_t newest_ms = -1;   // the highest timestamp read
  async::Instant shorter_since = {};

  int64_t goal = 0;        // its end at CopyState::goal_ms
  int64_t fresh_goal = 0;  // its end after the last TopicCopy::refresh()
  int64_t fsynced = 0;
  int64_t committed = 0;
  async::Instant committed_at = {};  // when that last grew, or nothing was pending

  SourceFetcher* fetcher = nullptr;
  uint64_t started_take = 0;
  int64_t started_round = 0;
  uint64_t interruptions = 0;
  int32_t broker = -1;
  int64_t needs_round = 0;  // It is not fetched before this survey.
  bool verifying = false;   // The fetch began at the last mirrored record, which has not arrived yet.
  bool in_doubt = true;     // A sync must wait for that.
  bool behind = false;
  bool served = false;  // in this turn
  bool parked = false;
  int failures = 0;  // of consecutive fetches
};

struct CopyState {
  // `stored` is absent for a topic that no worker has begun.
  CopyState(CopyContext& shared, std::string topic, std::optional<MirroredTopic> stored);

  bool resyncs() const;
  bool stopped() const;
  std::string stop_reason() const;
  std::string resync_remedy() const;
  // Stops the topic until a resync.
  void lose_history(std::string cause);
  // Notes that the mirror has not followed the source lately.
  void note_absence();
  // Returns the offset before which the target has acknowledged a partition.
  int64_t mirrored(size_t index) const;
  bool must_close() const;
  bool lacks_partitions() const;
  void stop_partition(int32_t index);
  void stop_fetching();
  void interrupt(int32_t index, bool needs_survey);
  // Stops fetching until the source has been surveyed again.
  void await_survey();

  CopyContext& context;
  Worker& worker;
  const std::string name;
  const model::TablePath path;
  const std::string table;
  MirroredTopic state;
  PromotionGate gate;
  std::vector<CopiedPartition> partitions;  // of the source; the target has those of `state`
  std::vector<model::Offset> holds;

  // What the surveys have found.
  std::string topic_id;
  std::string cluster_id;
  bool is_strom = false;
  bool source_is_mirror = false;
  size_t source_settings_hash = 0;
  std::optional<TargetSettings> settings;
  bool settings_changed = false;
  int64_t refreshes = 0;  // counts the surveys that have set CopiedPartition::fresh_goal
  bool wants_marks = false;
  bool wants_consumed = false;

  // These are wall-clock times of the source's states.
  std::optional<int64_t> goal_ms;
  int64_t complete_ms;   // The target has all that the source had then.
  bool overdue = false;  // The mirror was away for longer than the source keeps tombstones.

  std::unique_ptr<client::TopicWriter> writer;
  bool open = false;      // The positions in `state` are those of `writer`.
  bool stalled = false;   // The writer must give its memory to the other topics.
  bool cautious = false;  // After that, each partition has one run of records in flight.

  // These causes stop the topic while they last.
  std::string source_stop;
  std::string target_stop;
  std::string record_stop;
};

}  // namespace strom::ingest::topic_mirror

// TopicCopy: one mirrored topic. It judges each survey of the source, writes the fetched records, and keeps
// the target's settings and partitions. Only work() and close() wait, so a quiet topic has no task. Lives on:
// the worker's loop. Rationale: decision 110.
//
// topic_copy.cc follows the source and reports, topic_copy_fetch.cc moves records, and topic_copy_target.cc
// has the steps of work().
#pragma once

#include "client/topic_writer.h"
#include "ingest/mirror/groups.h"
#include "ingest/mirror/promotion.h"
#include "ingest/mirror/schemas.h"
#include "ingest/mirror/source_fetcher.h"
#include "ingest/mirror/topic_settings.h"
#include "ingest/mirror/topic_state.h"
#include "ingest/supervisor.h"

namespace strom::ingest::mirror {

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
  int64_t rounds = 0;        // the surveys that have begun
  Millis round_interval{1000};
};

// One survey of all topics. The times are those of its beginning.
struct SurveyRound {
  int64_t number = 0;
  async::Instant asked = {};
  Millis gate_time{0};
  int64_t wall_ms = 0;
  bool lists = false;           // It also looks for new topics, and renews the marks.
  bool reads_settings = false;  // of all topics
};

class TopicCopy final : public Target {
 public:
  // `state` is absent for a topic that no worker has begun.
  TopicCopy(CopyContext& context, std::string name, std::optional<MirroredTopic> state);

  const std::string& table() const { return table_; }
  const MirroredTopic& state() const { return state_; }
  bool promoted() const { return gate_.promoted(); }
  bool stopped() const;
  // Returns the offsets from which the target must keep its records, or none if it keeps all.
  std::vector<model::Offset> holds() const;

  // --- Surveys.
  TopicSurvey question(const SurveyRound& round) const;
  void observe(const TopicSurvey& survey, const SurveyRound& round);
  void miss_survey(const std::string& reason);
  // Asks for the source's settings, history and ends as they are from now on.
  void refresh();
  // Whether the target has all that the last refresh() has found.
  bool is_current() const;

  // --- Records.
  void receive(SourceFetcher& from, const FetchedRun& run);
  // Stops fetching until the source has been surveyed again.
  void await_survey();
  bool has_full_writer() const { return open_ && writer_->full(); }
  // The partitions with a backlog take turns if some get nothing, since a broker serves them in a fixed
  // order.
  bool starves() const;
  void end_turn(bool others_starve);
  void begin_turn();

  // --- Supervision. Call tick() several times per second, and then work() if it is needed.
  void tick();
  bool needs_work() const;
  bool has_writer() const { return writer_ != nullptr; }
  async::Task<void> work();
  // Call it after work() has returned, and before the destructor.
  async::Task<void> close();

  // --- Reports.
  TargetStatus status() const override;
  const model::SyncResult& synced() const { return synced_; }
  void set_synced(model::SyncResult result) { synced_ = std::move(result); }
  void add_warnings(std::vector<model::SourceWarning>& warnings) const;
  void tell_groups() const;

 private:
  struct Partition {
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

    int64_t goal = 0;        // its end at `goal_ms_`
    int64_t fresh_goal = 0;  // its end after the last refresh()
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

  // In topic_copy.cc.
  bool resyncs() const;
  // Returns why a topic that is not stopped does not advance, or an empty string.
  const std::string& trouble() const;
  std::string stop_reason() const;
  std::string resync_remedy() const;
  void lose_history(std::string cause);
  std::string replacement(const TopicSurvey& survey) const;
  void take_settings(const SourceSettings& source);
  void take_partition(int32_t index, const PartitionSurvey& survey, const SurveyRound& round);
  void take_complete_survey(const SurveyRound& round);
  void choose_fetchers(const SurveyRound& round);
  void inform_gate();
  void note_progress();
  void note_absence();
  int64_t mirrored(size_t index) const;

  // In topic_copy_fetch.cc.
  void resume(int32_t index);
  bool pass_expired(int32_t index);
  void stop_partition(int32_t index);
  void stop_fetching();
  void interrupt(int32_t index, bool needs_survey);
  std::span<const kafka::Record> pass_known(int32_t index, const FetchedRun& run);
  bool may_pass_gap(int32_t index, int64_t from, int64_t to);
  void write_run(SourceFetcher& from, const FetchedRun& run, std::span<const kafka::Record> records);
  bool accepted(int32_t index, const Status& written);

  // In topic_copy_target.cc.
  bool must_close() const;
  bool lacks_partitions() const;
  async::Task<Status> step();
  async::Task<Status> open();
  async::Task<Status> drop_for_resync();
  async::Task<Result<model::TableInfo>> make_target();
  async::Task<Status> adopt_target(model::TableInfo target);
  async::Task<Result<model::TableInfo>> find_own_target();
  async::Task<Status> apply_settings();
  async::Task<Status> add_partitions();
  async::Task<Status> find_positions();
  async::Task<Status> settle();
  std::string copier_obstacle() const;

  CopyContext& context_;
  Worker& worker_;
  const std::string name_;
  const model::TablePath path_;
  const std::string table_;
  MirroredTopic state_;
  PromotionGate gate_;
  std::vector<Partition> partitions_;  // of the source; the target has those of `state_`
  std::vector<model::Offset> holds_;
  model::SyncResult synced_;

  // The source.
  std::string topic_id_;
  std::string cluster_id_;
  bool is_strom_ = false;
  bool source_is_mirror_ = false;
  size_t source_settings_hash_ = 0;
  std::optional<TargetSettings> settings_;
  bool settings_changed_ = false;
  std::optional<int64_t> fresh_round_ = 0;  // The first survey that counts for an open refresh().
  bool doubts_all_ = false;                 // That refresh() verifies every partition.
  bool wants_marks_ = false;
  bool wants_consumed_ = false;
  async::Instant checked_{};
  async::Instant fetchers_chosen_{};
  Millis asked_{0};  // the gate's time of the last survey
  std::optional<async::Instant> missing_since_;
  kafka::Compression codec_ = kafka::Compression::kNone;  // of the last records

  // Wall-clock times of the source's states.
  int64_t surveyed_ms_ = 0;  // the latest one
  std::optional<int64_t> goal_ms_;
  int64_t complete_ms_;         // The target has all that the source had then.
  int64_t arrived_ms_;          // the same, but the present while no record is known to be missing
  bool overdue_ = false;        // The mirror was away for longer than the source keeps tombstones.
  int64_t copied_records_ = 0;  // by this worker, during the first copy
  int64_t later_records_ = 0;
  int64_t purged_offsets_ = 0;

  // The target.
  std::unique_ptr<client::TopicWriter> writer_;
  bool open_ = false;      // The positions in `state_` are those of `writer_`.
  bool stalled_ = false;   // The writer must give its memory to the other topics.
  bool cautious_ = false;  // After that, each partition has one run of records in flight.
  bool busy_ = false;
  bool settling_ = false;
  bool copiers_block_ = false;  // Groups or schemas have failed the last settling.
  int64_t groups_request_ = 0;
  int64_t schemas_ticket_ = 0;
  async::Instant next_work_{};
  int64_t needs_checkpoint_ = 0;  // It has the target's ID, and precedes the first record.

  // The errors that are retried, and the causes that stop the topic while they last.
  std::string source_error_;
  std::string fetch_error_;
  std::string target_error_;
  std::string source_stop_;
  std::string target_stop_;
  std::string record_stop_;
};

}  // namespace strom::ingest::mirror

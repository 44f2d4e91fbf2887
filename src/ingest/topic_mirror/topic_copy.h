// TopicCopy: one mirrored topic. It judges each survey of the source, decides what its target needs, and
// reports. Only work() and close() wait, so a quiet topic has no task. Lives on: the worker's loop.
// Rationale: decision 110.
#pragma once

#include "ingest/topic_mirror/record_copy.h"
#include "ingest/topic_mirror/topic_target.h"

namespace strom::ingest::topic_mirror {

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
  TopicCopy(CopyContext& context, std::string name, std::optional<MirroredTopic> stored)
      : topic_(context, std::move(name), std::move(stored)), context_(context), worker_(topic_.worker) {}

  const std::string& table() const { return topic_.table; }
  const MirroredTopic& state() const { return topic_.state; }
  bool promoted() const { return topic_.gate.promoted(); }
  bool stopped() const { return topic_.stopped(); }
  // Returns why a topic that is not stopped does not advance, or an empty string.
  const std::string& trouble() const;
  // Returns the offsets from which the target must keep its records, or none if it keeps all.
  std::vector<model::Offset> holds() const;
  RecordCopy& records() { return records_; }
  bool has_full_writer() const { return topic_.open && topic_.writer->full(); }

  TopicSurvey question(const SurveyRound& round) const;
  void observe(const TopicSurvey& survey, const SurveyRound& round);
  void miss_survey(const std::string& reason);
  void await_survey() { topic_.await_survey(); }
  // Asks for the source's settings, history and ends as they are from now on.
  void refresh();
  // Whether the target has fsynced all that the last refresh() has found.
  bool is_current() const { return has_fresh_records() && target_.has_fsynced_goals(); }

  // Call tick() several times per second, and then work() if it is needed.
  void tick();
  bool needs_work() const;
  bool has_writer() const { return topic_.writer != nullptr; }
  async::Task<void> work();
  // Call it after work() has returned, and before the destructor.
  async::Task<void> close() { return target_.close(); }

  TargetStatus status() const override;
  void set_synced(model::SyncResult result) { synced_ = std::move(result); }
  void add_warnings(std::vector<model::SourceWarning>& warnings) const;
  void tell_groups() const;

 private:
  std::string replacement(const TopicSurvey& survey) const;
  void take_settings(const SourceSettings& source);
  void take_partition(int32_t index, const PartitionSurvey& survey, const SurveyRound& round);
  void take_complete_survey(const SurveyRound& round);
  void choose_fetchers(const SurveyRound& round);
  void inform_gate();
  void note_progress();
  bool has_fresh_records() const;
  bool needs_fsync() const;
  async::Task<Status> step();
  async::Task<Status> settle();
  std::string copier_obstacle() const;

  CopyState topic_;
  CopyContext& context_;
  Worker& worker_;
  RecordCopy records_{topic_};
  TopicTarget target_{topic_};
  model::SyncResult synced_;

  std::optional<int64_t> fresh_round_ = 0;  // The first survey that counts for an open refresh().
  bool doubts_all_ = false;                 // That refresh() verifies every partition.
  async::Instant checked_{};
  async::Instant fetchers_chosen_{};
  Millis asked_{0};  // the gate's time of the last survey
  std::optional<async::Instant> missing_since_;
  int64_t surveyed_ms_ = 0;  // the wall-clock time of the last complete survey
  // The target has what the source had at this time, which is the present while no record is known to be
  // missing.
  int64_t arrived_ms_ = worker_.wall_ms();

  bool busy_ = false;
  bool settling_ = false;
  bool copiers_block_ = false;  // Groups or schemas have failed the last settling.
  int64_t groups_request_ = 0;
  int64_t schemas_ticket_ = 0;
  async::Instant next_work_{};
  // These errors are retried.
  std::string source_error_;
  std::string target_error_;
};

}  // namespace strom::ingest::topic_mirror

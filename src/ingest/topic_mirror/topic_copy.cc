#include "ingest/topic_mirror/topic_copy.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/target.h"
#include "ingest/topic_mirror/targets.h"

namespace strom::ingest::topic_mirror {

using async::Task;

const std::string& TopicCopy::trouble() const {
  return !source_error_.empty() ? source_error_ : !target_error_.empty() ? target_error_ : records_.error();
}

std::vector<model::Offset> TopicCopy::holds() const {
  if (promoted() || topic_.state.table_id < 0) return {};
  if (!topic_.settings || !topic_.settings->expires_earlier) return topic_.holds;
  return std::vector(topic_.state.partitions.size(), model::Offset(INT64_MAX));
}

void TopicCopy::refresh() {
  fresh_round_ = context_.rounds + 1;
  context_.supervisor.hurry_listing();
}

TopicSurvey TopicCopy::question(const SurveyRound& round) const {
  TopicSurvey survey{.name = topic_.name,
                     .partitions = std::vector<PartitionSurvey>(topic_.partitions.size())};
  if (promoted()) return survey;
  survey.wants_settings = round.reads_settings || fresh_round_.has_value();
  survey.wants_consumed = topic_.wants_consumed;
  if (topic_.resyncs() || !topic_.state.lost.empty()) return survey;
  survey.partitions.resize(std::max(topic_.partitions.size(), topic_.state.partitions.size()));
  // An ID and the last record reveal every other history, unless compaction has removed that record.
  const bool uses_marks = topic_.state.compacted || topic_.state.topic_id.empty();
  for (size_t i = 0; i < topic_.state.partitions.size(); ++i) {
    const MirroredPartition& position = topic_.state.partitions[i];
    survey.partitions[i].mirrored = position.next;
    const bool has_grown =
        i >= topic_.partitions.size() || topic_.partitions[i].marked_end != topic_.partitions[i].end;
    if (!uses_marks || !(fresh_round_ || topic_.wants_marks || (round.lists && has_grown))) continue;
    survey.partitions[i].old_mark.time_ms = position.mark.time_ms;
    const int64_t newest_ms = i < topic_.partitions.size() ? topic_.partitions[i].newest_ms : -1;
    if (newest_ms >= 0 && newest_ms < INT64_MAX)
      survey.partitions[i].new_mark.time_ms = std::max(newest_ms + 1, position.mark.time_ms);
  }
  return survey;
}

// Returns how the source's topic differs from the one that was mirrored, or an empty string.
std::string TopicCopy::replacement(const TopicSurvey& survey) const {
  if (topic_.state.cluster_id.empty() || (topic_.resyncs() && !promoted())) return {};
  const bool has_ids = !topic_.state.topic_id.empty() && !survey.topic_id.empty();
  if (has_ids ? topic_.state.topic_id != survey.topic_id : topic_.state.cluster_id != survey.cluster_id) {
    if (topic_.state.cluster_id == survey.cluster_id)
      return fmt::format("the topic was recreated in the source: its ID was {}, and is {}",
                         topic_.state.topic_id, survey.topic_id);
    return fmt::format(
        "the source was recreated, or --from reaches another cluster: its ID was {}, and is {}",
        topic_.state.cluster_id, survey.cluster_id);
  }
  if (has_ids || survey.partitions.size() >= topic_.state.partitions.size()) return {};
  return fmt::format("the topic was recreated in the source: it had {} partitions, and has {}",
                     topic_.state.partitions.size(), survey.partitions.size());
}

void TopicCopy::observe(const TopicSurvey& survey, const SurveyRound& round) {
  // A broker that has just started may not know all topics yet.
  constexpr std::chrono::seconds kMissingGrace{10};
  const std::string earlier_stop = topic_.source_stop;
  source_error_ = survey.error;
  asked_ = round.gate_time;
  missing_since_ = survey.missing ? std::optional(missing_since_.value_or(round.asked)) : std::nullopt;
  if (!survey.partitions.empty()) {
    topic_.source_stop = replacement(survey);
    if (!topic_.source_stop.empty() && !promoted()) topic_.source_stop += "; " + topic_.resync_remedy();
  } else if (survey.missing && round.asked - *missing_since_ >= kMissingGrace && !promoted()) {
    topic_.source_stop = fmt::format(
        "the topic was deleted in the source; `strom ingest promote {0} {1} --force` keeps the copy, or run "
        "`strom table drop {2}` and `strom ingest alter {0} --exclude {1}`",
        worker_.pipeline().name, topic_.name, topic_.table);
  }
  if (topic_.source_stop != earlier_stop && !topic_.source_stop.empty() && !promoted()) {
    log_warn("ingest", "mirrored topic stopped pipeline={} topic={} reason={}", worker_.pipeline().name,
             topic_.name, topic_.source_stop);
  }
  if (survey.partitions.empty() || (!topic_.source_stop.empty() && !promoted())) {
    topic_.await_survey();
    topic_.note_absence();
    return inform_gate();
  }
  topic_.topic_id = survey.topic_id;
  topic_.cluster_id = survey.cluster_id;
  topic_.is_strom = survey.is_strom;
  // A cluster gets topic IDs with an upgrade.
  if (!topic_.state.cluster_id.empty() && topic_.state.topic_id.empty() && !topic_.resyncs())
    topic_.state.topic_id = topic_.topic_id;
  if (survey.settings) take_settings(*survey.settings);
  // Comparing the settings also finds a target that was dropped.
  topic_.settings_changed = topic_.settings_changed || survey.settings;
  topic_.partitions.resize(std::max(topic_.partitions.size(), survey.partitions.size()));
  topic_.wants_marks =
      topic_.wants_marks && std::ranges::any_of(topic_.partitions, [&](const CopiedPartition& partition) {
        return partition.needs_round > round.number;
      });
  for (int32_t i = 0; i < std::ssize(survey.partitions); ++i) take_partition(i, survey.partitions[i], round);
  if (std::ranges::none_of(topic_.partitions, &CopiedPartition::shorter) && topic_.source_stop.empty())
    checked_ = round.asked;
  if (survey.error.empty()) take_complete_survey(round);
  choose_fetchers(round);
  inform_gate();
}

void TopicCopy::miss_survey(const std::string& reason) {
  source_error_ = reason;
  topic_.note_absence();
  if (!promoted()) topic_.gate.take_failure(topic_.stopped() ? topic_.stop_reason() : reason);
}

void TopicCopy::take_settings(const SourceSettings& source) {
  topic_.source_is_mirror = source.is_mirror;
  // The last settings that could be read stay in force.
  if (promoted() || (topic_.settings && !source.refusal.empty())) return;
  std::string text = source.refusal;
  for (const SourceSetting& entry : source.entries) text += fmt::format("\n{}={}", entry.name, entry.value);
  const size_t hash = std::hash<std::string>()(text);
  if (topic_.settings && hash == topic_.source_settings_hash) return;
  auto settings = target_settings(topic_.name, source, worker_.pipeline().table_properties);
  if (!settings.ok()) {
    topic_.record_stop = fmt::format("{}; correct it with `strom ingest alter {}`", settings.error().message,
                                     worker_.pipeline().name);
    return;
  }
  topic_.settings = *std::move(settings);
  topic_.source_settings_hash = hash;
  if (topic_.settings->source_compacts && !std::exchange(topic_.state.compacted, true))
    topic_.state.complete_ms = topic_.complete_ms;
}

void TopicCopy::take_partition(int32_t index, const PartitionSurvey& survey, const SurveyRound& round) {
  if (!survey.known) return;
  CopiedPartition& partition = topic_.partitions[index];
  partition.stable = survey.stable;
  partition.round = round.number;
  partition.start = survey.start;
  partition.end = std::max(survey.end, survey.stable);
  partition.consumed = survey.consumed;
  if (promoted() || topic_.resyncs() || !topic_.state.lost.empty() ||
      index >= std::ssize(topic_.state.partitions))
    return;
  // A deposed leader responds with an old end until it hears of that, and so does a new one before Kafka 2.2.
  constexpr std::chrono::seconds kShorterGrace{10};
  if (!std::exchange(partition.shorter, partition.end < survey.mirrored))
    partition.shorter_since = round.asked;
  if (partition.shorter && round.asked - partition.shorter_since >= kShorterGrace) {
    return topic_.lose_history(
        fmt::format("partition {} was truncated in the source: it ends at offset {}, but was "
                    "mirrored up to {}",
                    index, partition.end, survey.mirrored));
  }
  if (partition.shorter) return topic_.interrupt(index, true);
  MirroredPartition& position = topic_.state.partitions[index];
  // The first offset at or after a time can only grow.
  if (const auto found = survey.old_mark.offset; found && *found >= 0 && *found < position.mark.value) {
    return topic_.lose_history(fmt::format(
        "partition {} was truncated or recreated in the source: offset {} has a later record than "
        "the one that was mirrored",
        index, *found));
  }
  if (survey.old_mark.offset || survey.new_mark.offset) partition.marked_end = survey.mirrored;
  if (const auto found = survey.new_mark.offset;
      found && (survey.old_mark.offset || position.mark.time_ms < 0))
    position.mark = {survey.new_mark.time_ms,
                     *found < 0 ? survey.mirrored : std::min(*found, survey.mirrored)};
  if (topic_.open && survey.start <= position.next) {
    topic_.holds.resize(topic_.state.partitions.size(), model::Offset(0));
    topic_.holds[index] = model::Offset(survey.start);
  }
}

// A partition that has not reached its end of a second ago belongs with the backlog.
void TopicCopy::choose_fetchers(const SurveyRound& round) {
  if (!topic_.open || round.asked - fetchers_chosen_ < Millis(900)) return;
  fetchers_chosen_ = round.asked;
  for (int32_t i = 0; i < std::ssize(topic_.state.partitions); ++i) {
    CopiedPartition& partition = topic_.partitions[i];
    const int64_t earlier = std::exchange(partition.earlier_stable, partition.stable);
    if (partition.fetcher == nullptr || partition.started_round + 1 >= round.number) continue;
    partition.behind = topic_.state.partitions[i].next < earlier;
    if (partition.behind != (partition.fetcher == context_.backlog.get())) topic_.stop_partition(i);
  }
}

void TopicCopy::take_complete_survey(const SurveyRound& round) {
  surveyed_ms_ = round.wall_ms;
  if (!fresh_round_ || round.number < *fresh_round_ || !topic_.settings) return;
  fresh_round_.reset();
  ++topic_.refreshes;
  for (int32_t i = 0; i < std::ssize(topic_.partitions); ++i) {
    CopiedPartition& partition = topic_.partitions[i];
    partition.fresh_goal = partition.stable;
    if (doubts_all_ || partition.fetcher == nullptr ||
        partition.interruptions != partition.fetcher->interruptions(topic_.name, i))
      topic_.interrupt(i, false);
  }
  doubts_all_ = false;
}

void TopicCopy::inform_gate() {
  if (promoted() && (!topic_.source_stop.empty() || !source_error_.empty())) return;
  if (!promoted()) {
    std::string obstacle = topic_.stopped() ? topic_.stop_reason() : trouble();
    if (obstacle.empty() && copiers_block_) obstacle = copier_obstacle();
    if (!obstacle.empty()) return topic_.gate.take_failure(std::move(obstacle));
    copiers_block_ = false;
    if (!topic_.open || settling_) return;
  }
  SourceEnds ends{.asked = asked_, .copying = !promoted() && topic_.lacks_partitions()};
  for (int32_t i = 0; i < std::ssize(topic_.partitions); ++i) {
    const CopiedPartition& partition = topic_.partitions[i];
    const bool is_open = partition.stable < partition.end;
    // Records may have arrived since the source responded.
    ends.shards.push_back({model::shard_name(i),
                           std::max(partition.end, partition.shorter ? 0 : topic_.mirrored(i)),
                           is_open ? std::optional(partition.stable) : std::nullopt, topic_.mirrored(i)});
  }
  topic_.gate.take_ends(std::move(ends), gate_time(worker_));
}

bool TopicCopy::has_fresh_records() const {
  if (fresh_round_ || !topic_.open || topic_.settings_changed || topic_.lacks_partitions()) return false;
  for (size_t i = 0; i < topic_.partitions.size(); ++i) {
    if (topic_.partitions[i].in_doubt || topic_.mirrored(i) < topic_.partitions[i].fresh_goal) return false;
  }
  return true;
}

void TopicCopy::tick() {
  const Millis now = gate_time(worker_);
  if (!settling_) topic_.gate.follow(*worker_.mirror_orders(), now);
  if (topic_.gate.wants_ends(now)) context_.supervisor.hurry_listing();
  if (!topic_.open || topic_.must_close()) return topic_.stop_fetching();
  note_progress();
  for (int32_t i = 0; i < std::ssize(topic_.state.partitions) && !topic_.stopped(); ++i) records_.resume(i);
}

void TopicCopy::note_progress() {
  constexpr std::chrono::seconds kLongestStall{3};
  const async::Instant now = worker_.loop().now();
  const bool starts_goal = !topic_.goal_ms && source_error_.empty() && surveyed_ms_ > 0;
  if (starts_goal) topic_.goal_ms = surveyed_ms_;
  bool has_goal = !topic_.lacks_partitions();
  bool has_all = has_goal;
  for (size_t i = 0; i < topic_.state.partitions.size(); ++i) {
    CopiedPartition& partition = topic_.partitions[i];
    if (starts_goal) partition.goal = partition.stable;
    const int64_t committed = topic_.mirrored(i);
    if (std::exchange(partition.committed, committed) != committed ||
        committed == topic_.state.partitions[i].next)
      partition.committed_at = now;
    if (now - partition.committed_at > kLongestStall && context_.supervisor.target_count() > 1 &&
        topic_.writer->full())
      topic_.stalled = true;
    has_goal = has_goal && committed >= partition.goal;
    has_all = has_all && committed >= partition.stable;
  }
  if (!topic_.goal_ms || !has_goal) return;
  topic_.complete_ms = std::max(topic_.complete_ms, *std::exchange(topic_.goal_ms, std::nullopt));
  // Until the next survey, the status would otherwise say that records are missing.
  if (!std::exchange(topic_.state.copied, true)) inform_gate();
  topic_.overdue = topic_.cautious = false;
  const bool is_recent = Millis(worker_.wall_ms() - surveyed_ms_) < 3 * context_.round_interval;
  arrived_ms_ = std::max(arrived_ms_, has_all && is_recent ? worker_.wall_ms() : topic_.complete_ms);
  // Each change costs a checkpoint.
  const Millis step = std::min<Millis>(topic_.settings->delete_retention / 10, std::chrono::minutes(10));
  if (topic_.state.compacted && Millis(topic_.complete_ms - topic_.state.complete_ms) > step)
    topic_.state.complete_ms = topic_.complete_ms;
}

TargetStatus TopicCopy::status() const {
  using enum model::IngestTableState;
  model::IngestTableReport report{.source = topic_.name,
                                  .table = topic_.table,
                                  .copied_rows = records_.totals().copied,
                                  .changes = records_.totals().later};
  report.state = topic_.stopped()                                           ? kStopped
                 : promoted() || (topic_.state.copied && !topic_.resyncs()) ? kStreaming
                 : topic_.open                                              ? kCopying
                                                                            : kWaiting;
  if (topic_.stopped()) report.error = topic_.stop_reason();
  model::MirrorProgress progress{.gaps = topic_.state.gaps};
  if (surveyed_ms_ > 0 && !promoted() &&
      (topic_.open || !topic_.state.copied || topic_.stopped() || !trouble().empty())) {
    int64_t offsets = 0;
    int64_t missing = 0;
    for (size_t i = 0; i < topic_.partitions.size(); ++i) {
      const CopiedPartition& partition = topic_.partitions[i];
      offsets += std::max<int64_t>(partition.stable - partition.start, 0);
      missing += std::max<int64_t>(partition.stable - std::max(topic_.mirrored(i), partition.start), 0);
    }
    // The source tells only offsets, so those measure a copy while it runs.
    if (!topic_.state.copied) {
      report.copied_rows = offsets - missing;
      report.estimated_rows = offsets;
    }
    progress.lag_records = missing;
    progress.lag = worker_.lag_since(arrived_ms_);
  }
  if (records_.totals().purged > 0)
    report.notes.push_back(
        fmt::format("{} offsets were consumed and purged before they were copied", records_.totals().purged));
  topic_.gate.describe(progress);
  if (topic_.stopped()) {
    progress.ready = false;
    progress.not_ready = report.error;
  }
  if (!topic_.stopped() && !promoted()) report.retrying = trouble();
  report.sync = synced_;
  report.mirror.set(std::move(progress));
  return {std::move(report), promoted() ? std::nullopt : std::optional(arrived_ms_)};
}

void TopicCopy::add_warnings(std::vector<model::SourceWarning>& warnings) const {
  if (promoted() && !topic_.source_stop.empty() && !missing_since_ &&
      std::ranges::any_of(topic_.partitions, &CopiedPartition::end)) {
    warnings.push_back({"recreated_after_promotion",
                        fmt::format("topic {} was promoted, but {}; its new records are not copied",
                                    topic_.name, topic_.source_stop),
                        "Move its producers to this cluster, and delete the topic in the source.", true});
  }
  if (promoted() || !topic_.settings) return;
  for (const model::MirrorFinding& finding : topic_.settings->findings) {
    if (finding.code == "unknown_settings")
      warnings.push_back(
          {finding.code, fmt::format("{}: {}", finding.subject, finding.message), finding.remedy});
  }
}

void TopicCopy::tell_groups() const {
  if (topic_.stopped() || topic_.state.table_id < 0 || (topic_.resyncs() && !promoted()))
    return context_.groups.remove_topic(topic_.name);
  if (!topic_.open && !promoted()) return;
  GroupTopic topic{
      .table = model::TableId(topic_.state.table_id), .promoted = promoted(), .checked = checked_};
  if (promoted()) {
    for (const auto& [shard, offset] : topic_.gate.promotion().final_offsets) topic.ends.push_back(offset);
  } else {
    for (size_t i = 0; i < topic_.state.partitions.size(); ++i) topic.ends.push_back(topic_.mirrored(i));
  }
  context_.groups.set_topic(topic_.name, std::move(topic));
}

// A leader that has lost records in a power loss would otherwise show that only at the next write.
bool TopicCopy::needs_fsync() const {
  return target_.is_fsync_due() || (has_fresh_records() && !target_.has_fsynced_goals());
}

bool TopicCopy::needs_work() const {
  if (busy_ || topic_.must_close()) return !busy_;
  if (promoted() || worker_.loop().now() < next_work_ || target_.awaits_checkpoint()) return false;
  if (topic_.gate.wants_settling()) return true;
  if (!topic_.gate.may_write()) return false;
  const auto is_new = [](const CopiedPartition& partition) { return partition.round == 0; };
  if (topic_.writer != nullptr)
    return topic_.settings_changed || needs_fsync() ||
           (topic_.lacks_partitions() && std::ranges::none_of(topic_.partitions, is_new));
  // Of the causes that stop a topic, only those in the target are found by trying.
  if (!topic_.source_stop.empty() || !topic_.record_stop.empty() ||
      (!topic_.state.lost.empty() && !topic_.resyncs()))
    return false;
  const bool continues = topic_.state.table_id >= 0 && !topic_.resyncs();
  return topic_.settings && !missing_since_ && (continues || (source_error_.empty() && surveyed_ms_ > 0));
}

Task<void> TopicCopy::work() {
  busy_ = true;
  const Status done = co_await step();
  busy_ = false;
  if (done.ok() || worker_.stopping()) co_return;
  // A writer that is fenced, or has lost its table, leaves the diagnosis to the next target_.open().
  const bool stops = stops_table(done.code()) && done.code() != client::kSourceFenced &&
                     done.code() != ErrorCode::kTableNotExist;
  std::string reason = excerpt(done.error().message, 1000);
  if (done.code() == client::kSourceTargetLost) reason += "; " + topic_.resync_remedy();
  std::string& shown = stops ? topic_.target_stop : target_error_;
  if (shown != reason) {
    log_warn("ingest", "mirrored topic {} pipeline={} topic={} reason={}",
             stops ? "stopped" : "failed, retrying", worker_.pipeline().name, topic_.name, reason);
  }
  next_work_ = worker_.loop().now() + (stops ? Millis(3000) : shown.empty() ? Millis(100) : Millis(1000));
  (stops ? target_error_ : topic_.target_stop).clear();
  shown = std::move(reason);
  if (topic_.gate.wants_settling()) topic_.gate.take_failure(shown);
}

Task<Status> TopicCopy::step() {
  if (topic_.must_close()) {
    std::optional<Error> failure = topic_.writer->failure();
    if (topic_.stalled)
      failure = Error{ErrorCode::kRequestTimeOut, "the target's leaders have accepted nothing for 3 s"};
    topic_.cautious = topic_.cautious || topic_.stalled;
    co_await target_.close();
    if (promoted() || topic_.stopped() || !failure || failure->code == client::kSourceMustReplay)
      co_return Status();
    co_return *failure;
  }
  Status done;
  if (topic_.gate.wants_settling()) {
    settling_ = true;
    done = co_await settle();
    settling_ = false;
    if (done.ok() && topic_.gate.wants_settling()) inform_gate();
  } else if (topic_.writer == nullptr) {
    done = co_await target_.open();
    if (!done.ok()) co_await target_.close();
  } else {
    done = co_await target_.apply_settings();
    if (done.ok()) done = co_await target_.add_partitions();
    if (done.ok() && needs_fsync()) done = co_await target_.fsync();
    if (!done.ok() && topic_.lacks_partitions()) co_await target_.close();
  }
  if (done.ok()) target_error_.clear();
  co_return done;
}

std::string TopicCopy::copier_obstacle() const {
  if (!context_.schemas.synced(schemas_ticket_)) {
    const std::string error = context_.schemas.error();
    return error.empty() ? "the schemas have not been copied yet" : error;
  }
  return context_.groups.obstacle(groups_request_, topic_.name).value_or(GroupObstacle()).reason;
}

Task<Status> TopicCopy::settle() {
  constexpr std::chrono::seconds kSettlingPatience{20};
  constexpr Millis kSettlingPoll{20};
  if (!topic_.open) co_return make_error(ErrorCode::kNetwork, "the target is not open for writing");
  STROM_CO_TRY(co_await topic_.writer->flush(worker_.deadline()));
  refresh();
  doubts_all_ = true;
  tell_groups();
  groups_request_ = context_.groups.request();
  schemas_ticket_ = context_.schemas.request_sync({topic_.name});
  const async::Instant deadline = worker_.loop().now() + kSettlingPatience;
  while (!has_fresh_records() || !copier_obstacle().empty()) {
    if (!topic_.gate.wants_settling() || context_.supervisor.stopping()) co_return Status();
    for (size_t i = 0; i < topic_.partitions.size(); ++i) {
      if (topic_.lacks_partitions() || topic_.partitions[i].end > topic_.mirrored(i)) co_return Status();
    }
    const auto groups = context_.groups.obstacle(groups_request_, topic_.name);
    if (topic_.must_close() || (groups && groups->needs_user) || worker_.loop().now() >= deadline) {
      copiers_block_ = !copier_obstacle().empty();
      topic_.gate.take_failure(topic_.stopped() ? topic_.stop_reason()
                               : copiers_block_ ? copier_obstacle()
                                                : "the source's last records could not be verified yet");
      co_return Status();
    }
    STROM_CO_TRY(co_await target_.apply_settings());
    co_await worker_.pause(kSettlingPoll);
  }
  STROM_CO_TRY(co_await topic_.writer->checkpoint(worker_.deadline()));
  STROM_CO_TRY(co_await context_.supervisor.store());
  topic_.gate.settled(gate_time(worker_));
  co_return Status();
}

}  // namespace strom::ingest::topic_mirror

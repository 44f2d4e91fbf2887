#include "ingest/mirror/topic_copy.h"

#include <algorithm>

#include "base/logging.h"
#include "ingest/mirror/targets.h"
#include "ingest/mirror/topic_admission.h"
#include "ingest/target.h"

namespace strom::ingest::mirror {

TopicCopy::TopicCopy(CopyContext& context, std::string name, std::optional<MirroredTopic> state)
    : context_(context),
      worker_(context.supervisor.worker()),
      name_(std::move(name)),
      path_(topic_target(worker_, name_)),
      table_(path_.to_string()),
      state_(std::move(state).value_or(MirroredTopic{.resync = worker_.pipeline().resync_revision(table_)})),
      gate_(make_gate(worker_, table_)),
      complete_ms_(state_.compacted ? state_.complete_ms : worker_.wall_ms()),
      arrived_ms_(worker_.wall_ms()) {
  const auto& stored = worker_.checkpoint().topic_offsets;
  const auto holds = stored.find(model::TableId(state_.table_id));
  // Those that --set has lifted are set again by the first survey.
  if (holds != stored.end() && std::ranges::count(holds->second, model::Offset(INT64_MAX)) == 0)
    holds_ = holds->second;
}

bool TopicCopy::resyncs() const { return worker_.pipeline().resync_revision(table_) > state_.resync; }

bool TopicCopy::stopped() const {
  return !promoted() && (!source_stop_.empty() || !target_stop_.empty() || !record_stop_.empty() ||
                         (!state_.lost.empty() && !resyncs()));
}

std::string TopicCopy::resync_remedy() const {
  return fmt::format(
      "{} replaces the copy by a new one, after a drop that can be undone, and `strom ingest promote {} {} "
      "--force` keeps it as it is",
      resync_command(worker_.pipeline(), name_), worker_.pipeline().name, name_);
}

std::string TopicCopy::stop_reason() const {
  if (!source_stop_.empty()) return source_stop_;
  if (!state_.lost.empty() && !resyncs()) return fmt::format("{}; {}", state_.lost, resync_remedy());
  return target_stop_.empty() ? record_stop_ : target_stop_;
}

void TopicCopy::lose_history(std::string cause) {
  stop_fetching();
  if (!state_.lost.empty()) return;
  log_warn("ingest", "mirrored topic stopped pipeline={} topic={} reason={}", worker_.pipeline().name, name_,
           cause);
  state_.lost = std::move(cause);
  context_.supervisor.hurry_listing();  // It may find a recreated topic, which is the clearer cause.
}

const std::string& TopicCopy::trouble() const {
  return !source_error_.empty() ? source_error_ : !target_error_.empty() ? target_error_ : fetch_error_;
}

std::vector<model::Offset> TopicCopy::holds() const {
  if (promoted() || state_.table_id < 0) return {};
  if (!settings_ || !settings_->expires_earlier) return holds_;
  return std::vector(state_.partitions.size(), model::Offset(INT64_MAX));
}

// --- Surveys.

void TopicCopy::refresh() {
  fresh_round_ = context_.rounds + 1;
  context_.supervisor.hurry_listing();
}

TopicSurvey TopicCopy::question(const SurveyRound& round) const {
  TopicSurvey survey{.name = name_, .partitions = std::vector<PartitionSurvey>(partitions_.size())};
  if (promoted()) return survey;
  survey.wants_settings = round.reads_settings || fresh_round_.has_value();
  survey.wants_consumed = wants_consumed_;
  if (resyncs() || !state_.lost.empty()) return survey;
  survey.partitions.resize(std::max(partitions_.size(), state_.partitions.size()));
  // An ID and the last record reveal every other history, unless compaction has removed that record.
  const bool uses_marks = state_.compacted || state_.topic_id.empty();
  for (size_t i = 0; i < state_.partitions.size(); ++i) {
    const MirroredPartition& position = state_.partitions[i];
    survey.partitions[i].mirrored = position.next;
    const bool has_grown = i >= partitions_.size() || partitions_[i].marked_end != partitions_[i].end;
    if (!uses_marks || !(fresh_round_ || wants_marks_ || (round.lists && has_grown))) continue;
    survey.partitions[i].old_mark.time_ms = position.mark.time_ms;
    const int64_t newest_ms = i < partitions_.size() ? partitions_[i].newest_ms : -1;
    if (newest_ms >= 0 && newest_ms < INT64_MAX)
      survey.partitions[i].new_mark.time_ms = std::max(newest_ms + 1, position.mark.time_ms);
  }
  return survey;
}

// Returns how the source's topic differs from the one that was mirrored, or an empty string.
std::string TopicCopy::replacement(const TopicSurvey& survey) const {
  if (state_.cluster_id.empty() || (resyncs() && !promoted())) return {};
  const bool has_ids = !state_.topic_id.empty() && !survey.topic_id.empty();
  if (has_ids ? state_.topic_id != survey.topic_id : state_.cluster_id != survey.cluster_id) {
    if (state_.cluster_id == survey.cluster_id)
      return fmt::format("the topic was recreated in the source: its ID was {}, and is {}", state_.topic_id,
                         survey.topic_id);
    return fmt::format(
        "the source was recreated, or --from reaches another cluster: its ID was {}, and is {}",
        state_.cluster_id, survey.cluster_id);
  }
  if (has_ids || survey.partitions.size() >= state_.partitions.size()) return {};
  return fmt::format("the topic was recreated in the source: it had {} partitions, and has {}",
                     state_.partitions.size(), survey.partitions.size());
}

void TopicCopy::observe(const TopicSurvey& survey, const SurveyRound& round) {
  // A broker that has just started may not know all topics yet.
  constexpr std::chrono::seconds kMissingGrace{10};
  const std::string earlier_stop = source_stop_;
  source_error_ = survey.error;
  asked_ = round.gate_time;
  missing_since_ = survey.missing ? std::optional(missing_since_.value_or(round.asked)) : std::nullopt;
  if (!survey.partitions.empty()) {
    source_stop_ = replacement(survey);
    if (!source_stop_.empty() && !promoted()) source_stop_ += "; " + resync_remedy();
  } else if (survey.missing && round.asked - *missing_since_ >= kMissingGrace && !promoted()) {
    source_stop_ = fmt::format(
        "the topic was deleted in the source; `strom ingest promote {0} {1} --force` keeps the copy, or run "
        "`strom table drop {2}` and `strom ingest alter {0} --exclude {1}`",
        worker_.pipeline().name, name_, table_);
  }
  if (source_stop_ != earlier_stop && !source_stop_.empty() && !promoted()) {
    log_warn("ingest", "mirrored topic stopped pipeline={} topic={} reason={}", worker_.pipeline().name,
             name_, source_stop_);
  }
  if (survey.partitions.empty() || (!source_stop_.empty() && !promoted())) {
    await_survey();
    note_absence();
    return inform_gate();
  }
  topic_id_ = survey.topic_id;
  cluster_id_ = survey.cluster_id;
  is_strom_ = survey.is_strom;
  // A cluster gets topic IDs with an upgrade.
  if (!state_.cluster_id.empty() && state_.topic_id.empty() && !resyncs()) state_.topic_id = topic_id_;
  if (survey.settings) take_settings(*survey.settings);
  // Comparing the settings also finds a target that was dropped.
  settings_changed_ = settings_changed_ || survey.settings;
  partitions_.resize(std::max(partitions_.size(), survey.partitions.size()));
  wants_marks_ = wants_marks_ && std::ranges::any_of(partitions_, [&](const Partition& partition) {
                   return partition.needs_round > round.number;
                 });
  for (int32_t i = 0; i < std::ssize(survey.partitions); ++i) take_partition(i, survey.partitions[i], round);
  if (std::ranges::none_of(partitions_, &Partition::shorter) && source_stop_.empty()) checked_ = round.asked;
  if (survey.error.empty()) take_complete_survey(round);
  choose_fetchers(round);
  inform_gate();
}

void TopicCopy::miss_survey(const std::string& reason) {
  source_error_ = reason;
  note_absence();
  if (!promoted()) gate_.take_failure(stopped() ? stop_reason() : reason);
}

void TopicCopy::note_absence() {
  goal_ms_.reset();
  if (settings_ && Millis(worker_.wall_ms() - complete_ms_) > settings_->delete_retention) overdue_ = true;
}

void TopicCopy::take_settings(const SourceSettings& source) {
  source_is_mirror_ = source.is_mirror;
  // The last settings that could be read stay in force.
  if (promoted() || (settings_ && !source.refusal.empty())) return;
  std::string text = source.refusal;
  for (const SourceSetting& entry : source.entries) text += fmt::format("\n{}={}", entry.name, entry.value);
  const size_t hash = std::hash<std::string>()(text);
  if (settings_ && hash == source_settings_hash_) return;
  auto settings = target_settings(name_, source, worker_.pipeline().table_properties);
  if (!settings.ok()) {
    record_stop_ = fmt::format("{}; correct it with `strom ingest alter {}`", settings.error().message,
                               worker_.pipeline().name);
    return;
  }
  settings_ = *std::move(settings);
  source_settings_hash_ = hash;
  if (settings_->source_compacts && !std::exchange(state_.compacted, true)) state_.complete_ms = complete_ms_;
}

void TopicCopy::take_partition(int32_t index, const PartitionSurvey& survey, const SurveyRound& round) {
  if (!survey.known) return;
  Partition& partition = partitions_[index];
  partition.stable = survey.stable;
  partition.round = round.number;
  partition.start = survey.start;
  partition.end = std::max(survey.end, survey.stable);
  partition.consumed = survey.consumed;
  if (promoted() || resyncs() || !state_.lost.empty() || index >= std::ssize(state_.partitions)) return;
  // A deposed leader responds with an old end until it hears of that, and so does a new one before Kafka 2.2.
  constexpr std::chrono::seconds kShorterGrace{10};
  if (!std::exchange(partition.shorter, partition.end < survey.mirrored))
    partition.shorter_since = round.asked;
  if (partition.shorter && round.asked - partition.shorter_since >= kShorterGrace) {
    return lose_history(
        fmt::format("partition {} was truncated in the source: it ends at offset {}, but was "
                    "mirrored up to {}",
                    index, partition.end, survey.mirrored));
  }
  if (partition.shorter) return interrupt(index, true);
  MirroredPartition& position = state_.partitions[index];
  // The first offset at or after a time can only grow.
  if (const auto found = survey.old_mark.offset; found && *found >= 0 && *found < position.mark.value) {
    return lose_history(fmt::format(
        "partition {} was truncated or recreated in the source: offset {} has a later record than "
        "the one that was mirrored",
        index, *found));
  }
  if (survey.old_mark.offset || survey.new_mark.offset) partition.marked_end = survey.mirrored;
  if (const auto found = survey.new_mark.offset;
      found && (survey.old_mark.offset || position.mark.time_ms < 0))
    position.mark = {survey.new_mark.time_ms,
                     *found < 0 ? survey.mirrored : std::min(*found, survey.mirrored)};
  if (open_ && survey.start <= position.next) {
    holds_.resize(state_.partitions.size(), model::Offset(0));
    holds_[index] = model::Offset(survey.start);
  }
}

// A partition that has not reached its end of a second ago belongs with the backlog.
void TopicCopy::choose_fetchers(const SurveyRound& round) {
  if (!open_ || round.asked - fetchers_chosen_ < Millis(900)) return;
  fetchers_chosen_ = round.asked;
  for (int32_t i = 0; i < std::ssize(state_.partitions); ++i) {
    Partition& partition = partitions_[i];
    const int64_t earlier = std::exchange(partition.earlier_stable, partition.stable);
    if (partition.fetcher == nullptr || partition.started_round + 1 >= round.number) continue;
    partition.behind = state_.partitions[i].next < earlier;
    if (partition.behind != (partition.fetcher == context_.backlog.get())) stop_partition(i);
  }
}

void TopicCopy::take_complete_survey(const SurveyRound& round) {
  surveyed_ms_ = round.wall_ms;
  if (!fresh_round_ || round.number < *fresh_round_ || !settings_) return;
  fresh_round_.reset();
  for (int32_t i = 0; i < std::ssize(partitions_); ++i) {
    Partition& partition = partitions_[i];
    partition.fresh_goal = partition.stable;
    if (doubts_all_ || partition.fetcher == nullptr ||
        partition.interruptions != partition.fetcher->interruptions(name_, i))
      interrupt(i, false);
  }
  doubts_all_ = false;
}

int64_t TopicCopy::mirrored(size_t index) const {
  if (open_ && index < state_.partitions.size())
    return writer_->committed_end(model::BucketId(static_cast<int32_t>(index))).value;
  return index < partitions_.size() ? partitions_[index].committed : 0;
}

void TopicCopy::inform_gate() {
  if (promoted() && (!source_stop_.empty() || !source_error_.empty())) return;
  if (!promoted()) {
    std::string obstacle = stopped() ? stop_reason() : trouble();
    if (obstacle.empty() && copiers_block_) obstacle = copier_obstacle();
    if (!obstacle.empty()) return gate_.take_failure(std::move(obstacle));
    copiers_block_ = false;
    if (!open_ || settling_) return;
  }
  SourceEnds ends{.asked = asked_, .copying = !promoted() && lacks_partitions()};
  for (int32_t i = 0; i < std::ssize(partitions_); ++i) {
    const Partition& partition = partitions_[i];
    const bool is_open = partition.stable < partition.end;
    // Records may have arrived since the source responded.
    ends.shards.push_back({model::shard_name(i), std::max(partition.end, partition.shorter ? 0 : mirrored(i)),
                           is_open ? std::optional(partition.stable) : std::nullopt, mirrored(i)});
  }
  gate_.take_ends(std::move(ends), gate_time(worker_));
}

// --- Progress.

bool TopicCopy::is_current() const {
  if (fresh_round_ || !open_ || settings_changed_ || lacks_partitions()) return false;
  for (size_t i = 0; i < partitions_.size(); ++i) {
    if (partitions_[i].in_doubt || mirrored(i) < partitions_[i].fresh_goal) return false;
  }
  return true;
}

void TopicCopy::tick() {
  const Millis now = gate_time(worker_);
  if (!settling_) gate_.follow(*worker_.mirror_orders(), now);
  if (gate_.wants_ends(now)) context_.supervisor.hurry_listing();
  if (!open_ || must_close()) return stop_fetching();
  note_progress();
  for (int32_t i = 0; i < std::ssize(state_.partitions) && !stopped(); ++i) resume(i);
}

void TopicCopy::note_progress() {
  constexpr std::chrono::seconds kLongestStall{3};
  const async::Instant now = worker_.loop().now();
  const bool starts_goal = !goal_ms_ && source_error_.empty() && surveyed_ms_ > 0;
  if (starts_goal) goal_ms_ = surveyed_ms_;
  bool has_goal = !lacks_partitions();
  bool has_all = has_goal;
  for (size_t i = 0; i < state_.partitions.size(); ++i) {
    Partition& partition = partitions_[i];
    if (starts_goal) partition.goal = partition.stable;
    const int64_t committed = mirrored(i);
    if (std::exchange(partition.committed, committed) != committed || committed == state_.partitions[i].next)
      partition.committed_at = now;
    if (now - partition.committed_at > kLongestStall && context_.supervisor.target_count() > 1 && writer_->full())
      stalled_ = true;
    has_goal = has_goal && committed >= partition.goal;
    has_all = has_all && committed >= partition.stable;
  }
  if (!goal_ms_ || !has_goal) return;
  complete_ms_ = std::max(complete_ms_, *std::exchange(goal_ms_, std::nullopt));
  // Until the next survey, the status would otherwise say that records are missing.
  if (!std::exchange(state_.copied, true)) inform_gate();
  overdue_ = cautious_ = false;
  const bool is_recent = Millis(worker_.wall_ms() - surveyed_ms_) < 3 * context_.round_interval;
  arrived_ms_ = std::max(arrived_ms_, has_all && is_recent ? worker_.wall_ms() : complete_ms_);
  // Each change costs a checkpoint.
  const Millis step = std::min<Millis>(settings_->delete_retention / 10, std::chrono::minutes(10));
  if (state_.compacted && Millis(complete_ms_ - state_.complete_ms) > step) state_.complete_ms = complete_ms_;
}

// --- Reports.

TargetStatus TopicCopy::status() const {
  using enum model::IngestTableState;
  model::IngestTableReport report{
      .source = name_, .table = table_, .copied_rows = copied_records_, .changes = later_records_};
  report.state = stopped()                                     ? kStopped
                 : promoted() || (state_.copied && !resyncs()) ? kStreaming
                 : open_                                       ? kCopying
                                                               : kWaiting;
  if (stopped()) report.error = stop_reason();
  model::MirrorProgress progress{.gaps = state_.gaps};
  if (surveyed_ms_ > 0 && !promoted() && (open_ || !state_.copied || stopped() || !trouble().empty())) {
    int64_t offsets = 0;
    int64_t missing = 0;
    for (size_t i = 0; i < partitions_.size(); ++i) {
      const Partition& partition = partitions_[i];
      offsets += std::max<int64_t>(partition.stable - partition.start, 0);
      missing += std::max<int64_t>(partition.stable - std::max(mirrored(i), partition.start), 0);
    }
    // The source tells only offsets, so those measure a copy while it runs.
    if (!state_.copied) {
      report.copied_rows = offsets - missing;
      report.estimated_rows = offsets;
    }
    progress.lag_records = missing;
    progress.lag = worker_.lag_since(arrived_ms_);
  }
  if (purged_offsets_ > 0)
    report.notes.push_back(
        fmt::format("{} offsets were consumed and purged before they were copied", purged_offsets_));
  gate_.describe(progress);
  if (stopped()) {
    progress.ready = false;
    progress.not_ready = report.error;
  }
  if (!stopped() && !promoted()) report.retrying = trouble();
  report.sync = synced_;
  const std::optional<int64_t> lag_records = progress.lag_records;
  report.mirror.set(std::move(progress));
  return {std::move(report), promoted() ? std::nullopt : std::optional(arrived_ms_), lag_records};
}

void TopicCopy::add_warnings(std::vector<model::SourceWarning>& warnings) const {
  if (promoted() && !source_stop_.empty() && !missing_since_ &&
      std::ranges::any_of(partitions_, &Partition::end)) {
    warnings.push_back(
        {"recreated_after_promotion",
         fmt::format("topic {} was promoted, but {}; its new records are not copied", name_, source_stop_),
         "Move its producers to this cluster, and delete the topic in the source.", true});
  }
  if (promoted() || !settings_) return;
  for (const model::MirrorFinding& finding : settings_->findings) {
    if (finding.code == "unknown_settings")
      warnings.push_back(
          {finding.code, fmt::format("{}: {}", finding.subject, finding.message), finding.remedy});
  }
}

void TopicCopy::tell_groups() const {
  if (stopped() || state_.table_id < 0 || (resyncs() && !promoted()))
    return context_.groups.remove_topic(name_);
  if (!open_ && !promoted()) return;
  GroupTopic topic{.table = model::TableId(state_.table_id), .promoted = promoted(), .checked = checked_};
  if (promoted()) {
    for (const auto& [shard, offset] : gate_.promotion().final_offsets) topic.ends.push_back(offset);
  } else {
    for (size_t i = 0; i < state_.partitions.size(); ++i) topic.ends.push_back(mirrored(i));
  }
  context_.groups.set_topic(name_, std::move(topic));
}

}  // namespace strom::ingest::mirror

#include "ingest/topic_mirror/groups_ledger.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace strom::ingest::topic_mirror {

namespace {

using GroupCopyOutcome = client::TopicCopyResult::Outcome;

// A group that has committed within this time is read in every round, if there is room.
constexpr async::Duration kGroupBusyTime = std::chrono::minutes(2);
constexpr size_t kIdleGroupsPerRound = 100;
// For this long after a request, groups are also read between the rounds.
constexpr async::Duration kGroupRequestAttention = std::chrono::seconds(30);
constexpr async::Duration kGroupRetryPause = std::chrono::milliseconds(250);
constexpr async::Duration kGroupFailurePause = std::chrono::seconds(1);
constexpr async::Duration kHangingOffsetsTime = std::chrono::seconds(10);
// Offsets that are read later than this after the check of a topic may belong to another history.
constexpr async::Duration kTopicCheckValidity = std::chrono::seconds(20);

const client::CopiedOffsets& offsets_of_topic(const GroupReading& reading, const std::string& name) {
  static const client::CopiedOffsets kNone;
  const auto found = reading.topics.find(name);
  return found == reading.topics.end() ? kNone : found->second;
}

size_t digest_of_offsets(const client::CopiedOffsets& offsets) {
  size_t digest = 0;
  for (const auto& [partition, committed] : offsets)
    digest = (digest * 1'000'003 + static_cast<size_t>(partition) + 1) * 1'000'003 +
             static_cast<size_t>(committed.offset);
  return digest;
}

bool is_checked_at(const GroupTopic& topic, async::Instant time) {
  return topic.checked != async::Instant() && time <= topic.checked + kTopicCheckValidity;
}

client::TopicCopy clamped_copy(const std::string& name, const GroupTopic& topic,
                               const client::CopiedOffsets& offsets, const GroupInTopic& state) {
  client::TopicCopy copy{topic.table, name};
  for (const auto& [partition, committed] : offsets) {
    if (partition >= std::ssize(topic.ends) || topic.ends[partition] < 0) continue;
    // Metadata describes the offset that it came with. Streams would take the repeated records for late ones.
    const int64_t offset = std::min(committed.offset, topic.ends[partition]);
    const bool fits =
        offset == committed.offset && committed.metadata.size() <= client::kMaxCopiedMetadataBytes;
    copy.offsets[partition] = {offset, fits ? committed.metadata : std::string()};
  }
  copy.may_rewind = state.held_since && topic.checked >= *state.held_since;
  // After the promotion, the source is dismantled, which must not cost a group its position.
  copy.may_delete = copy.may_rewind && !topic.promoted && copy.offsets.size() == offsets.size();
  return copy;
}

struct PartitionVisit {
  int64_t offset = 0;
  int64_t copied = -1;
  bool is_unstable = false;
  std::optional<int64_t> watermark = {};
};

// Returns nothing if the partition holds up no request.
std::optional<PartitionWait> next_partition_wait(PartitionWait wait, const PartitionVisit& partition,
                                                 const GroupVisit& visit, bool is_promoted) {
  const bool is_clamped = partition.copied < partition.offset && !is_promoted;
  if (!is_clamped && !partition.is_unstable) return std::nullopt;
  if (wait.goal && partition.copied >= std::min(*wait.goal, partition.offset)) {
    wait.served = std::max(wait.served, wait.goal_request);
    wait.goal.reset();
  }
  if (is_clamped && !partition.is_unstable && !wait.goal) {
    wait.goal = partition.offset;
    wait.goal_request = visit.request;
  }
  if (!partition.is_unstable) {
    wait.unstable_since.reset();
  } else if (!wait.unstable_since || wait.offset != partition.offset) {
    wait.unstable_since = visit.read;
  }
  wait.hangs = wait.unstable_since && visit.read - *wait.unstable_since >= kHangingOffsetsTime;
  wait.offset = partition.offset;
  wait.is_past_source_end = is_clamped && partition.watermark && partition.offset > *partition.watermark;
  if (wait.is_past_source_end) wait.served = visit.request;
  return wait;
}

void take_moved_group(const client::CopiedOffsets& offsets, const GroupTopic& topic,
                      const client::TopicCopyResult& result, GroupInTopic& state) {
  state.is_moved = true;
  state.was_copied = !result.moved_at.empty();
  state.may_be_stored = state.lacks_metadata = false;
  state.held_since.reset();
  state.waits.clear();
  state.repeated = 0;
  for (const auto& [partition, moved_at] : result.moved_at) {
    const auto found = offsets.find(partition);
    if (found == offsets.end()) continue;
    const bool has_final_offset = topic.promoted && partition < std::ssize(topic.ends);
    const int64_t reached =
        std::min(found->second.offset, has_final_offset ? topic.ends[partition] : INT64_MAX);
    state.repeated += std::clamp<int64_t>(reached - moved_at, 0, INT64_MAX - state.repeated);
  }
}

}  // namespace

bool KnownGroup::needs_user() const {
  return failure &&
         (failure->code == ErrorCode::kAuthorization || failure->code == ErrorCode::kInvalidConfig);
}

bool GroupLedger::set_topic(const std::string& name, GroupTopic topic) {
  const auto old = topics_.find(name);
  const bool is_new = old == topics_.end() || old->second.table != topic.table;
  const bool changes = is_new || old->second.promoted != topic.promoted;
  topics_.insert_or_assign(name, std::move(topic));
  if (!changes) return false;
  for (auto& [id, group] : groups_) {
    const auto state = group.topics.find(name);
    if (state == group.topics.end()) continue;
    if (is_new)
      state->second = {.digest = state->second.digest, .may_be_stored = state->second.may_be_stored};
    group.visited.reset();
  }
  return true;
}

bool GroupLedger::remove_topic(const std::string& name) { return topics_.erase(name) > 0; }

int64_t GroupLedger::request(async::Instant now) {
  requested_ = now;
  return ++request_;
}

void GroupLedger::add_stored(const std::string& group, const std::string& topic) {
  groups_[group].topics[topic].may_be_stored = true;
  groups_[group].visited.reset();
}

void GroupLedger::take_listing(const GroupListing& listing, int64_t request) {
  listing_tried_ = request;
  listing_failure_ = listing.failure;
  if (!listing.failure) {
    has_listed_ = true;
    listed_request_ = request;
    // A broker leaves out the groups of an offline partition, so only a reading shows that a group is gone.
    for (auto& [id, group] : groups_) group.is_listed = group.has_members = false;
  }
  for (const ListedGroup& listed : listing.groups) {
    KnownGroup& group = groups_[listed.id];
    group.is_listed = true;
    group.has_members = listed.has_members;
  }
}

// Returns whether another visit could serve the last request.
bool GroupLedger::may_advance(const KnownGroup& group, async::Instant now) const {
  if (group.failure)
    return group.served < request_ && !group.needs_user() && now - *group.visited >= kGroupFailurePause;
  if (now - *group.visited < kGroupRetryPause) return false;
  for (const auto& [name, state] : group.topics) {
    const auto found = topics_.find(name);
    if (found == topics_.end()) continue;
    const GroupTopic& topic = found->second;
    if (state.served < request_ && is_checked_at(topic, now) &&
        topic.checked >= state.held_since.value_or(async::Instant()))
      return true;
    for (const auto& [partition, wait] : state.waits) {
      if (wait.served >= request_) continue;
      const bool has_goal =
          wait.goal && partition < std::ssize(topic.ends) && topic.ends[partition] >= *wait.goal;
      if (has_goal || (wait.unstable_since && !wait.hangs)) return true;
    }
  }
  return false;
}

bool GroupLedger::is_busy(const KnownGroup& group, async::Instant now) const {
  if (group.failure) return !group.needs_user();
  if (group.changed && now - *group.changed < kGroupBusyTime) return true;
  return std::ranges::any_of(group.topics, [this](const auto& entry) {
    const GroupInTopic& state = entry.second;
    const auto topic = topics_.find(entry.first);
    return topic != topics_.end() && !topic->second.promoted &&
           (state.held_since || !state.waits.empty() || state.served < request_);
  });
}

std::vector<std::string> GroupLedger::choose(async::Instant now, bool is_round) const {
  const bool attends = request_ > 0 && now - requested_ < kGroupRequestAttention;
  std::vector<std::string> chosen;
  std::vector<std::pair<async::Instant, const std::string*>> busy;
  std::vector<std::pair<async::Instant, const std::string*>> idle;
  for (const auto& [id, group] : groups_) {
    if (!group.visited || group.tried < request_ || (attends && may_advance(group, now))) {
      chosen.push_back(id);
    } else if (is_round) {
      (is_busy(group, now) ? busy : idle).emplace_back(*group.visited, &id);
    }
  }
  const size_t of_busy = std::min(busy.size(), kGroupsPerRound - std::min(idle.size(), kIdleGroupsPerRound));
  const auto add_oldest = [&chosen](auto& groups, size_t count) {
    std::ranges::sort(groups, {}, [](const auto& entry) { return entry.first; });
    for (size_t i = 0; i < std::min(count, groups.size()); ++i) chosen.push_back(*groups[i].second);
  };
  add_oldest(busy, of_busy);
  add_oldest(idle, kGroupsPerRound - of_busy);
  return chosen;
}

std::map<std::string, size_t> GroupLedger::awaited_topics(const std::vector<std::string>& groups) const {
  std::map<std::string, size_t> counts;
  for (const std::string& id : groups) {
    for (const auto& [name, state] : groups_.at(id).topics) {
      const auto topic = topics_.find(name);
      if (topic == topics_.end()) continue;
      const std::vector<int64_t>& ends = topic->second.ends;
      for (const auto& [partition, wait] : state.waits) {
        if (wait.goal && partition < std::ssize(ends) && ends[partition] < *wait.goal)
          counts[name] = ends.size();
      }
    }
  }
  return counts;
}

void GroupLedger::plan(GroupVisit& visit) {
  visit.copy = {visit.group};
  if (!visit.reading.ok()) return;
  KnownGroup& group = groups_.at(visit.group);
  take_reading(visit, group);
  for (auto& [name, state] : group.topics) {
    const auto topic = topics_.find(name);
    if (topic == topics_.end()) continue;
    if (is_checked_at(topic->second, visit.read)) {
      state.may_be_stored = true;
      visit.copy.topics.push_back(
          clamped_copy(name, topic->second, offsets_of_topic(*visit.reading, name), state));
    } else if (topic->second.promoted) {
      state.served = visit.request;  // The source's topic is gone or another one.
      state.waits.clear();
    }
  }
}

void GroupLedger::take_reading(const GroupVisit& visit, KnownGroup& group) const {
  std::erase_if(group.topics, [&visit](const auto& entry) {
    return !entry.second.may_be_stored && !visit.reading->topics.contains(entry.first);
  });
  for (const auto& [name, offsets] : visit.reading->topics) {
    GroupInTopic& state = group.topics[name];
    const size_t digest = digest_of_offsets(offsets);
    if (std::exchange(state.digest, digest) == digest || !topics_.contains(name)) continue;
    if (group.visited) group.changed = visit.read;
    if (state.is_moved) state.source_commit = visit.read;
  }
  group.visited = visit.read;
}

void GroupLedger::take(const GroupVisit& visit, const client::GroupCopyResult& result,
                       const SourceWatermarks& watermarks) {
  KnownGroup& group = groups_.at(visit.group);
  const bool was_failing = group.failure.has_value();
  group.tried = visit.request;
  group.failure.reset();
  if (!visit.reading.ok()) {
    group.visited = visit.read;
    group.failure = visit.reading.error();
  } else if (!result.ok()) {
    group.failure =
        make_error(ErrorCode::kNetwork, "failed to store its offsets: {}", result.error().message);
  } else {
    for (const client::TopicCopy& copy : visit.copy.topics)
      take_copy(visit, copy, result->at(copy.table), watermarks, group);
  }
  if (!group.failure) group.served = visit.request;
  if (!was_failing) group.failing_since = visit.read;
  const auto may_be_stored = [](const auto& entry) { return entry.second.may_be_stored; };
  const bool is_gone = visit.reading.ok() ? visit.reading->topics.empty() : group.needs_user();
  if (!group.is_listed && is_gone && std::ranges::none_of(group.topics, may_be_stored))
    groups_.erase(visit.group);
}

void GroupLedger::take_copy(const GroupVisit& visit, const client::TopicCopy& copy,
                            const client::TopicCopyResult& result, const SourceWatermarks& watermarks,
                            KnownGroup& group) const {
  const auto found = topics_.find(copy.topic);
  if (found == topics_.end() || found->second.table != copy.table) return;
  const GroupTopic& topic = found->second;
  GroupInTopic& state = group.topics.at(copy.topic);
  const client::CopiedOffsets& offsets = offsets_of_topic(*visit.reading, copy.topic);
  if (result.outcome == GroupCopyOutcome::kMoved) {
    take_moved_group(offsets, topic, result, state);
  } else if (result.outcome == GroupCopyOutcome::kNoRoom) {
    group.failure = make_error(ErrorCode::kInvalidConfig, "this cluster has no memory for its offsets");
    return;
  } else if (result.outcome == GroupCopyOutcome::kStale) {
    group.failure = make_error(ErrorCode::kNetwork, "an earlier worker had a clock that was ahead");
    return;
  } else {
    state.is_moved = false;
    state.source_commit.reset();
    if (result.outcome == GroupCopyOutcome::kRewindHeld ||
        (result.outcome == GroupCopyOutcome::kDeletionHeld && !topic.promoted)) {
      state.held_since = state.held_since.value_or(visit.read);
      return;
    }
    state.held_since.reset();
    update_waits(visit, copy, watermarks, state);
  }
  state.served = visit.request;
  if (offsets.empty()) group.topics.erase(copy.topic);
}

void GroupLedger::update_waits(const GroupVisit& visit, const client::TopicCopy& copy,
                               const SourceWatermarks& watermarks, GroupInTopic& state) const {
  const auto ends = watermarks.find(copy.topic);
  std::map<int32_t, PartitionWait> waits;
  state.lacks_metadata = false;
  for (const auto& [index, committed] : offsets_of_topic(*visit.reading, copy.topic)) {
    state.lacks_metadata =
        state.lacks_metadata || committed.metadata.size() > client::kMaxCopiedMetadataBytes;
    PartitionVisit partition{.offset = committed.offset,
                             .is_unstable = visit.reading->unstable.contains({copy.topic, index})};
    if (copy.offsets.contains(index)) partition.copied = copy.offsets.at(index).offset;
    if (ends != watermarks.end() && index < std::ssize(ends->second))
      partition.watermark = ends->second[index];
    const PartitionWait old =
        state.waits.contains(index) ? state.waits.at(index) : PartitionWait{state.served};
    if (const auto wait = next_partition_wait(old, partition, visit, topics_.at(copy.topic).promoted))
      waits.emplace(index, *wait);
  }
  state.waits = std::move(waits);
}

}  // namespace strom::ingest::topic_mirror

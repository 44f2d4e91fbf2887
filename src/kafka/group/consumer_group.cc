// The half of ConsumerGroup that keeps the members and their targets, and checks commits and timeouts.
#include "kafka/group/consumer_group.h"

#include <algorithm>

#include "base/check.h"
#include "kafka/group/assignors.h"

namespace strom::kafka {

namespace {

// A large group pauses between assignments, so that members that start together share one. This many
// partitions and subscribed topics make a pause of a millisecond.
constexpr size_t kAssignmentWorkPerMilli = 100;

}  // namespace

std::map<model::TableId, std::vector<int32_t>> partitions_by_table(const ConsumerPartitions& partitions) {
  std::map<model::TableId, std::vector<int32_t>> by_table;
  for (const ConsumerPartition& partition : partitions) by_table[partition.table].push_back(partition.index);
  return by_table;
}

ConsumerPartitions ConsumerMember::assigned() const {
  ConsumerPartitions partitions;
  for (const HeldPartition& entry : held) {
    if (!entry.is_revoked) partitions.push_back(entry.partition);
  }
  return partitions;
}

ConsumerGroup::ConsumerGroup(const GroupLimits& limits, const TopicLookup& lookup, ConsumerMembership stored,
                             GroupTime now)
    : limits_(limits),
      subscriptions_(lookup, stored),
      epoch_(stored.epoch),
      assignment_epoch_(stored.assignment_epoch),
      emptied_(stored.emptied) {
  for (ConsumerMember& member : stored.members) add_member(std::move(member), now);
}

// The constant covers the structures, the IDs, the client's names and the map's nodes.
size_t ConsumerGroup::bytes_of(const ConsumerMember& member) {
  return 1024 + topic_list_bytes(member.topics) + member.pattern.text.size();
}

ConsumerGroup::Session* ConsumerGroup::find(const std::string& member_id) {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

ConsumerGroup::Session* ConsumerGroup::find_instance(const std::optional<std::string>& instance_id) {
  const auto found = instance_id ? instances_.find(*instance_id) : instances_.end();
  return found == instances_.end() ? nullptr : find(found->second);
}

// The member's subscription must be in `subscriptions_`.
ConsumerGroup::Session& ConsumerGroup::add_member(ConsumerMember member, GroupTime now) {
  const auto [position, added] = members_.try_emplace(member.id);
  STROM_CHECK(added, "duplicate group member {}", member.id);
  Session& session = position->second;
  if (member.instance_id) instances_[*member.instance_id] = member.id;
  for (const HeldPartition& held : member.held) {
    const bool was_free = held_.insert(held.partition).second;
    STROM_CHECK(was_free, "partition {} has two holders", held.partition.bucket());
    if (held.is_revoked) session.release_by = now.monotonic + member.rebalance_timeout;
  }
  member_bytes_ += bytes_of(member);
  session.member = std::move(member);
  session.expires = now.monotonic + limits_.consumer_session_timeout;
  return session;
}

void ConsumerGroup::remove_member(const Session& session, GroupTime now) {
  const ConsumerMember& member = session.member;
  for (const HeldPartition& held : member.held) held_.erase(held.partition);
  if (member.instance_id) instances_.erase(*member.instance_id);
  subscriptions_.remove(member.topics, member.pattern);
  member_bytes_ -= bytes_of(member);
  members_.erase(members_.find(member.id));
  if (members_.empty()) emptied_ = now.wall;
  raise_epoch();
}

void ConsumerGroup::raise_epoch() {
  epoch_ = epoch_.value == INT32_MAX ? Generation(1) : epoch_.next();
  changed_ = true;
}

void ConsumerGroup::update_targets(Session& sender, const TableFilter& may_see, GroupTime now) {
  if (now.monotonic >= next_refresh_) {
    next_refresh_ = now.monotonic + limits_.consumer_heartbeat_interval / 5;
    if (subscriptions_.refresh()) raise_epoch();
  }
  // A member gets partitions only in its own heartbeat, so its target is corrected in time.
  if (auto hidden = subscriptions_.hidden_tables(sender.member, may_see); hidden != sender.hidden) {
    sender.hidden = std::move(hidden);
    if (epoch_ == assignment_epoch_) raise_epoch();
    next_assignment_ = Millis::min();
  }
  if (assignment_epoch_ == epoch_ || now.monotonic < next_assignment_) return;
  // Static members are ordered by instance ID, so that their ranges survive restarts.
  std::vector<ConsumerMember*> ordered;
  ordered.reserve(members_.size());
  for (const auto& [instance, id] : instances_) ordered.push_back(&members_.at(id).member);
  for (auto& [id, session] : members_) {
    if (!session.member.instance_id) ordered.push_back(&session.member);
  }
  std::vector<AssignedMember> assigned;
  assigned.reserve(ordered.size());
  for (ConsumerMember* member : ordered) {
    std::vector<model::TableId> visible;
    std::ranges::set_difference(subscriptions_.tables_of(*member), members_.at(member->id).hidden,
                                std::back_inserter(visible));
    assigned.push_back({std::move(visible), std::move(member->target)});
  }
  assign_partitions(assignor(), subscriptions_.topics(), assigned);
  size_t work = 0;
  for (size_t i = 0; i < ordered.size(); ++i) {
    work += assigned[i].topics.size() + assigned[i].partitions.size();
    ordered[i]->target = std::move(assigned[i].partitions);
  }
  const Millis pause(static_cast<int64_t>(work / kAssignmentWorkPerMilli));
  next_assignment_ = now.monotonic + std::min(pause, limits_.consumer_heartbeat_interval);
  assignment_epoch_ = epoch_;
  changed_ = true;
}

Assignor ConsumerGroup::assignor() const {
  int64_t lead_of_range = 0;
  for (const auto& [id, session] : members_) {
    if (session.member.assignor) lead_of_range += *session.member.assignor == Assignor::kRange ? 1 : -1;
  }
  return lead_of_range > 0 ? Assignor::kRange : Assignor::kUniform;
}

// A member with the epoch of the targets holds only partitions of its target.
bool ConsumerGroup::has_reached_target(const ConsumerMember& member) const {
  return member.epoch == assignment_epoch_ && member.held.size() == member.target.size();
}

GroupState ConsumerGroup::state() const {
  if (members_.empty()) return GroupState::kEmpty;
  if (assignment_epoch_ != epoch_) return GroupState::kAssigning;
  const auto is_done = [this](const auto& entry) { return has_reached_target(entry.second.member); };
  return std::ranges::all_of(members_, is_done) ? GroupState::kStable : GroupState::kReconciling;
}

Code ConsumerGroup::leave(const MemberClaim& claim, GroupTime now) {
  const Session* leaving = claim.instance_id ? find_instance(claim.instance_id) : find(claim.member_id);
  if (leaving == nullptr) return Code::kUnknownMemberId;
  if (!claim.member_id.empty() && claim.member_id != leaving->member.id) return Code::kFencedInstanceId;
  remove_member(*leaving, now);
  return Code::kNone;
}

Code ConsumerGroup::admit_commit(const MemberClaim& claim, std::span<const OffsetUpdate> updates) const {
  if (claim.generation < Generation(0) && members_.empty()) return Code::kNone;
  if (claim.is_transactional && claim.is_anonymous()) return Code::kNone;
  const auto found = members_.find(claim.member_id);
  if (found == members_.end()) return Code::kUnknownMemberId;
  if (!claim.is_transactional && !claim.knows_epochs) return Code::kUnsupportedVersion;
  const ConsumerMember& member = found->second.member;
  if (claim.generation == member.epoch) return Code::kNone;
  const auto has_held_since = [&](const OffsetUpdate& update) {
    const ConsumerPartition partition{update.bucket.table, update.bucket.bucket.value};
    const auto held = std::ranges::lower_bound(member.held, partition, {}, &HeldPartition::partition);
    return held != member.held.end() && held->partition == partition && held->since <= claim.generation;
  };
  if (claim.generation < member.epoch && std::ranges::all_of(updates, has_held_since)) return Code::kNone;
  return claim.is_transactional ? Code::kIllegalGeneration : Code::kStaleMemberEpoch;
}

Code ConsumerGroup::admit_fetch(const MemberClaim& claim) const {
  if (claim.is_anonymous()) return Code::kNone;
  const auto found = members_.find(claim.member_id);
  if (found == members_.end()) return Code::kUnknownMemberId;
  return claim.generation == found->second.member.epoch ? Code::kNone : Code::kStaleMemberEpoch;
}

void ConsumerGroup::tick(GroupTime now) {
  for (auto entry = members_.begin(); entry != members_.end();) {
    const Session& session = (entry++)->second;
    if (std::min(session.expires, session.release_by.value_or(Millis::max())) <= now.monotonic)
      remove_member(session, now);
  }
}

Millis ConsumerGroup::next_deadline() const {
  Millis next = Millis::max();
  for (const auto& [id, session] : members_)
    next = std::min({next, session.expires, session.release_by.value_or(Millis::max())});
  return next;
}

ConsumerMembership ConsumerGroup::membership() const {
  ConsumerMembership stored{
      epoch_, assignment_epoch_, {}, subscriptions_.patterns(), subscriptions_.topics(), emptied_};
  stored.members.reserve(members_.size());
  for (const auto& [id, session] : members_) stored.members.push_back(session.member);
  return stored;
}

}  // namespace strom::kafka

// The half of ConsumerGroup that serves heartbeats.
#include <algorithm>

#include "base/check.h"
#include "base/display_text.h"
#include "kafka/group/consumer_group.h"

namespace strom::kafka {

namespace {

bool holds_partition(const ConsumerMember& member, const ConsumerPartition& partition) {
  return std::ranges::binary_search(member.held, partition, {}, &HeldPartition::partition);
}

// A member that reports nothing may own all that it holds.
bool may_own_revoked(const ConsumerMember& member, const std::optional<ConsumerPartitions>& owned) {
  return std::ranges::any_of(member.held, [&](const HeldPartition& held) {
    return held.is_revoked && (!owned || std::ranges::binary_search(*owned, held.partition));
  });
}

// A client sends all fields after an error, and then needs its assignment again.
bool is_full_heartbeat(const ConsumerHeartbeat& request) {
  return request.rebalance_timeout && (request.topics || request.pattern) && request.owned;
}

bool is_bare_heartbeat(const ConsumerHeartbeat& request) {
  return !request.rack && !request.rebalance_timeout && !request.assignor && !request.topics &&
         !request.pattern && !request.owned;
}

}  // namespace

ConsumerRenewal ConsumerGroup::renew(const ConsumerHeartbeat& request, GroupTime now) {
  Session* session = find(request.member_id);
  if (session == nullptr || request.epoch <= kJoiningEpoch) return {};
  const ConsumerMember& member = session->member;
  if (check_sender(request, request.instance_id ? find_instance(request.instance_id) : session).error !=
      Code::kNone) {
    return {};
  }
  session->expires = now.monotonic + limits_.consumer_session_timeout;
  if (!request.pattern && !request.matches && !member.pattern.text.empty()) {
    const Millis interval = limits_.consumer_heartbeat_interval / 2;
    if (request.viewer != member.pattern.viewer ||
        subscriptions_.take_match_turn(member.pattern, now.monotonic, interval))
      return {.pattern = member.pattern.text};
  }
  if (request.epoch != member.epoch || !is_bare_heartbeat(request)) return {};
  if (request.matches &&
      (request.matches->pattern != member.pattern || !subscriptions_.has_matches(*request.matches)))
    return {};
  update_targets(*session, request.may_see, now);
  return {.is_settled = !can_advance(*session)};
}

bool ConsumerGroup::can_advance(const Session& session) const {
  const ConsumerMember& member = session.member;
  if (session.release_by || has_reached_target(member)) return false;
  const auto is_free = [this](const ConsumerPartition& partition) { return !held_.contains(partition); };
  return member.epoch != assignment_epoch_ || std::ranges::any_of(member.target, is_free);
}

ConsumerOutcome ConsumerGroup::heartbeat(ConsumerHeartbeat request, size_t room, GroupTime now) {
  Session* known = request.instance_id ? find_instance(request.instance_id) : find(request.member_id);
  if (ConsumerOutcome refusal = check_sender(request, known); refusal.error != Code::kNone) return refusal;
  if (request.epoch < kJoiningEpoch) return depart(*known, request.epoch, now);
  if (!has_room(request, known, room)) {
    return {
        Code::kGroupMaxSizeReached,
        fmt::format("the group has reached its limit of {} members (strom.group.max-members), or of {} MiB "
                    "for its subscriptions, or strom.group.memory-per-bucket",
                    limits_.max_members, kMaxMembershipBytes >> 20)};
  }
  const bool is_full = is_full_heartbeat(request);
  Session& session = admit(request, known, now);
  ConsumerMember& member = session.member;
  const ConsumerMember before = member;
  update_member(member, request);
  update_targets(session, request.may_see, now);
  reconcile(session, request, now);
  changed_ = changed_ || member != before;
  ConsumerOutcome outcome{.epoch = member.epoch};
  ConsumerPartitions assigned = member.assigned();
  const bool may_lack_it = request.epoch != before.epoch || request.epoch == kJoiningEpoch || is_full;
  if (may_lack_it || assigned != before.assigned()) outcome.assignment = std::move(assigned);
  return outcome;
}

// `known` is the member with the request's instance ID if it has one, and else with its member ID.
ConsumerOutcome ConsumerGroup::check_sender(const ConsumerHeartbeat& request, const Session* known) const {
  const bool is_other = known != nullptr && known->member.id != request.member_id;
  if (request.epoch == kJoiningEpoch) {
    if (is_other && known->member.epoch != kAwayEpoch) {
      return {Code::kUnreleasedInstanceId,
              fmt::format("group.instance.id {} belongs to the active member {}; stop that member, or wait "
                          "until its session expires",
                          known->member.instance_id.value_or(""), known->member.id)};
    }
    if ((known == nullptr || is_other) && members_.contains(request.member_id))
      return {Code::kInvalidRequest, "the member ID is in use with another group.instance.id"};
    return {};
  }
  if (known == nullptr) return {Code::kUnknownMemberId, "the group has no such member; join it again"};
  const ConsumerMember& member = known->member;
  if (is_other) return {Code::kFencedInstanceId, "another member has taken over this group.instance.id"};
  if (request.epoch < kJoiningEpoch || request.epoch == member.epoch) return {};
  const auto is_held = [&](const ConsumerPartition& partition) { return holds_partition(member, partition); };
  if (request.epoch == member.previous_epoch && request.owned && std::ranges::all_of(*request.owned, is_held))
    return {};
  return {Code::kFencedMemberEpoch,
          fmt::format("the member has epoch {}, expected {}; release all partitions and join again",
                      request.epoch, member.epoch)};
}

bool ConsumerGroup::has_room(const ConsumerHeartbeat& request, const Session* known, size_t room) const {
  if (known == nullptr && members_.size() >= limits_.max_members) return false;
  ConsumerMember wanted;
  if (known != nullptr) wanted = {.topics = known->member.topics, .pattern = known->member.pattern};
  const size_t before = known != nullptr ? bytes_of(wanted) : 0;
  if (request.topics) wanted.topics = *request.topics;
  if (request.pattern) wanted.pattern.text = *request.pattern;
  const size_t after =
      bytes_of(wanted) + subscriptions_.growth(wanted.topics, request.matches ? &*request.matches : nullptr);
  return after <= before + room;
}

ConsumerOutcome ConsumerGroup::depart(Session& session, Generation epoch, GroupTime now) {
  if (epoch != kAwayEpoch || !session.member.instance_id) {
    remove_member(session, now);
    return {.epoch = epoch};
  }
  release_revoked(session);
  session.member.epoch = kAwayEpoch;
  session.member.previous_epoch = kJoiningEpoch;
  session.expires = now.monotonic + limits_.consumer_session_timeout;
  changed_ = true;
  return {.epoch = epoch};
}

ConsumerGroup::Session& ConsumerGroup::admit(const ConsumerHeartbeat& request, Session* known,
                                             GroupTime now) {
  if (known == nullptr) {
    emptied_ = model::kNoTimestamp;
    raise_epoch();
    return add_member({.id = request.member_id, .instance_id = request.instance_id}, now);
  }
  known->expires = now.monotonic + limits_.consumer_session_timeout;
  if (known->member.id == request.member_id) return *known;
  // A static member has restarted. It takes over its partitions without disturbing the other members.
  auto node = members_.extract(members_.find(known->member.id));
  node.key() = node.mapped().member.id = request.member_id;
  instances_[request.instance_id.value()] = request.member_id;
  changed_ = true;
  return members_.insert(std::move(node)).position->second;
}

void ConsumerGroup::update_member(ConsumerMember& member, ConsumerHeartbeat& request) {
  member.client_id = excerpt(request.client_id, kMaxGroupNameBytes);
  member.client_host = request.client_host;
  if (request.rack) member.rack = excerpt(*request.rack, kMaxGroupNameBytes);
  if (request.rebalance_timeout) member.rebalance_timeout = *request.rebalance_timeout;
  // A join states everything, so a restarted member does not inherit what it no longer asks for.
  const bool joins = request.epoch == kJoiningEpoch;
  bool has_changed = false;
  if ((request.assignor || joins) && request.assignor != member.assignor) {
    const Assignor before = assignor();
    member.assignor = request.assignor;
    has_changed = assignor() != before;
  }
  std::vector<std::string> topics = joins ? std::vector<std::string>() : member.topics;
  if (request.topics) topics = *std::exchange(request.topics, std::nullopt);
  ConsumerPattern pattern = joins || request.pattern ? ConsumerPattern() : member.pattern;
  const std::string text = request.pattern.value_or(pattern.text);
  const bool has_matches = !text.empty() && request.matches && request.matches->pattern.text == text;
  STROM_CHECK(has_matches || text == pattern.text, "a heartbeat has a pattern without its matches");
  if (has_matches) pattern = request.matches->pattern;
  // The new subscription is added first, so that what both have in common keeps its topics.
  subscriptions_.add(topics, pattern);
  if (has_matches && subscriptions_.set_matches(*request.matches)) has_changed = true;
  const std::vector<model::TableId> tables = subscriptions_.tables_of(member);
  subscriptions_.remove(member.topics, member.pattern);
  has_changed = has_changed || topics != member.topics || pattern.text != member.pattern.text;
  member_bytes_ -= bytes_of(member);
  member.topics = std::move(topics);
  member.pattern = std::move(pattern);
  member_bytes_ += bytes_of(member);
  if (!has_changed && subscriptions_.tables_of(member) == tables) return;
  subscriptions_.refresh();
  // A new member has raised the epoch already, and no member has seen that one.
  if (epoch_ == assignment_epoch_) raise_epoch();
  changed_ = true;
}

void ConsumerGroup::release_revoked(Session& session) {
  for (const HeldPartition& held : session.member.held) {
    if (held.is_revoked) held_.erase(held.partition);
  }
  std::erase_if(session.member.held, [](const HeldPartition& held) { return held.is_revoked; });
  session.release_by.reset();
}

void ConsumerGroup::reconcile(Session& session, const ConsumerHeartbeat& request, GroupTime now) {
  ConsumerMember& member = session.member;
  if (may_own_revoked(member, request.owned)) return;
  release_revoked(session);
  for (HeldPartition& held : member.held)
    held.is_revoked = !std::ranges::binary_search(member.target, held.partition);
  if (may_own_revoked(member, request.owned)) {
    session.release_by = now.monotonic + member.rebalance_timeout;
    return;
  }
  release_revoked(session);
  // The request's epoch is the one that the member knows, however many responses were lost.
  if (member.epoch != assignment_epoch_) member.previous_epoch = request.epoch;
  member.epoch = assignment_epoch_;
  for (const ConsumerPartition& partition : member.target) {
    if (held_.insert(partition).second) member.held.push_back({partition, member.epoch});
  }
  std::ranges::sort(member.held, {}, &HeldPartition::partition);
}

}  // namespace strom::kafka

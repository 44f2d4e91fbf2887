// The half of Group that admits members and begins generations.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/display_text.h"
#include "kafka/group/consumer_protocol.h"
#include "kafka/group/group.h"

namespace strom::kafka {

namespace {

bool is_well_formed_join(const MemberJoin& request) {
  const std::vector<GroupProtocol>& protocols = request.member.protocols;
  const auto has_valid_name = [](const GroupProtocol& protocol) {
    return protocol.name.empty() || is_valid_group_name(protocol.name);
  };
  return is_valid_group_name(request.protocol_type) && !protocols.empty() &&
         protocols.size() <= kMaxMemberProtocols && std::ranges::all_of(protocols, has_valid_name);
}

// A consumer's metadata also lists the partitions that it owns, which a restart changes.
bool has_same_topics(std::string_view protocol_type, const Buffer* before, const Buffer* after) {
  if (before == nullptr || after == nullptr) return false;
  return protocol_type != kConsumerProtocolType || subscribed_topics(*before) == subscribed_topics(*after);
}

}  // namespace

void Group::join(MemberJoin request, size_t room, GroupTime now, JoinReply reply) {
  GroupMember& member = request.member;
  const std::string claimed_id = member.id;
  member.client_id = excerpt(member.client_id, kMaxGroupNameBytes);
  if (member.rebalance_timeout <= Millis(0)) member.rebalance_timeout = member.session_timeout;
  Session* known = member.instance_id ? find_instance(*member.instance_id) : find(member.id);
  if (member.id.empty()) member.id = member.instance_id.value_or(member.client_id) + "-" + request.random_id;

  Code error = Code::kNone;
  if (!claimed_id.empty() && (member.instance_id || !invited_.contains(claimed_id)))
    error = check_identity({claimed_id, member.instance_id});
  if (error == Code::kNone) error = check_join(request, known, room);
  if (error != Code::kNone) return reply({.error = error, .member_id = claimed_id});

  if (known != nullptr && claimed_id.empty()) {
    join_restarted(*known, std::move(request), now, std::move(reply));
  } else if (known != nullptr) {
    join_known(*known, std::move(member), now, std::move(reply));
  } else if (claimed_id.empty() && request.confirms_member_id && !member.instance_id) {
    invited_.emplace(member.id, now.monotonic + member.session_timeout);
    reply({.error = Code::kMemberIdRequired, .member_id = member.id});
  } else {
    join_new(std::move(request), now, std::move(reply));
  }
  count_bytes();
}

Code Group::check_join(const MemberJoin& request, const Session* known, size_t room) const {
  const GroupMember& member = request.member;
  if (member.session_timeout < limits_.min_session_timeout ||
      member.session_timeout > limits_.max_session_timeout) {
    return Code::kInvalidSessionTimeout;
  }
  if (member.instance_id && !is_valid_group_name(*member.instance_id)) return Code::kInvalidRequest;
  const auto is_common = [&](const GroupProtocol& protocol) { return all_support(protocol.name, known); };
  if (!is_well_formed_join(request) || (!members_.empty() && request.protocol_type != protocol_type_) ||
      std::ranges::none_of(member.protocols, is_common)) {
    return Code::kInconsistentGroupProtocol;
  }
  const bool has_place = known != nullptr || invited_.contains(member.id) ||
                         members_.size() + invited_.size() < limits_.max_members;
  const size_t replaced = known != nullptr ? known->member.bytes() - known->member.assignment.size() : 0;
  const size_t needed = member.bytes();
  const bool has_room = needed <= replaced || needed - replaced <= room;
  return has_place && has_room ? Code::kNone : Code::kGroupMaxSizeReached;
}

bool Group::all_support(std::string_view protocol, const Session* except) const {
  return std::ranges::all_of(members_, [&](const auto& entry) {
    return &entry.second == except || entry.second.member.metadata(protocol) != nullptr;
  });
}

void Group::join_new(MemberJoin request, GroupTime now, JoinReply reply) {
  const std::string id = request.member.id;
  invited_.erase(id);
  protocol_type_ = std::move(request.protocol_type);
  const bool gathers = state_ == GroupState::kEmpty || gathers_until_;
  add_member(std::move(request.member), now);
  begin_rebalance(now);
  // Each arrival extends the delay, so that consumers that start together cause one rebalance.
  if (gathers) gathers_until_ = std::min(now.monotonic + limits_.initial_rebalance_delay, phase_deadline());
  await_generation(*find(id), now, std::move(reply));
}

void Group::join_known(Session& session, GroupMember member, GroupTime now, JoinReply reply) {
  // The leader of a stable group joins to request a new assignment, as when a topic has gained partitions.
  const bool wants_rebalance =
      member.protocols != session.member.protocols || (state_ == GroupState::kStable && member.id == leader_);
  if (state_ != GroupState::kPreparingRebalance && !wants_rebalance) {
    session.renew(now);
    return reply(join_outcome(session));
  }
  member.instance_id = session.member.instance_id;
  member.assignment = std::move(session.member.assignment);
  session.member = std::move(member);
  await_generation(session, now, std::move(reply));
}

// A static member has restarted. The new member ID fences the old process, and inherits its assignment.
void Group::join_restarted(Session& old, MemberJoin request, GroupTime now, JoinReply reply) {
  const std::string old_id = old.member.id;
  const std::string id = request.member.id;
  const bool same_topics =
      has_same_topics(protocol_type_, old.member.metadata(protocol_), request.member.metadata(protocol_));
  old.fail_requests(Code::kFencedInstanceId);
  request.member.assignment = std::move(old.member.assignment);
  erase_member(old_id);
  add_member(std::move(request.member), now);
  if (leader_ == old_id) leader_ = id;
  changed_ = true;
  Session& session = *find(id);
  // While a rebalance completes, the leader may be assigning partitions to the old member ID.
  if (state_ != GroupState::kStable || !same_topics || select_protocol() != protocol_)
    return await_generation(session, now, std::move(reply));
  JoinOutcome outcome = join_outcome(session);
  if (id == leader_ && request.can_skip_assignment) {
    outcome.skip_assignment = true;
  } else if (id == leader_) {
    // A stable group would ignore a new assignment, so an older client must not learn that it leads.
    outcome.leader = old_id;
    outcome.members.clear();
  }
  reply(std::move(outcome));
}

void Group::await_generation(Session& session, GroupTime now, JoinReply reply) {
  begin_rebalance(now);
  session.fail_requests(Code::kRebalanceInProgress);  // The client has given up on an earlier one.
  session.join = std::move(reply);
  try_next_generation(now);
}

void Group::begin_rebalance(GroupTime now) {
  if (state_ == GroupState::kPreparingRebalance) return;
  state_ = GroupState::kPreparingRebalance;
  phase_began_ = now.monotonic;
  for (auto& [id, session] : members_) {
    session.has_synced = true;
    if (!session.sync) continue;
    session.renew(now);
    session.fail_requests(Code::kRebalanceInProgress);
  }
}

void Group::try_next_generation(GroupTime now) {
  if (state_ != GroupState::kPreparingRebalance) return;
  if (gathers_until_ && now.monotonic < *gathers_until_ && !members_.empty()) return;
  gathers_until_.reset();
  const auto has_joined = [](const auto& entry) { return entry.second.join != nullptr; };
  const bool is_complete = invited_.empty() && std::ranges::all_of(members_, has_joined);
  if (!is_complete && !members_.empty() && now.monotonic < phase_deadline()) return;
  // A static member keeps its place until its session expires.
  remove_members([](const Session& session) { return !session.join && !session.member.instance_id; }, now);
  const auto first_joined = std::ranges::find_if(members_, has_joined);
  if (first_joined == members_.end() && !members_.empty()) {
    phase_began_ = now.monotonic;  // No member could compute the assignment.
    return;
  }
  if (const Session* leader = find(leader_); leader == nullptr || !leader->join)
    leader_ = members_.empty() ? "" : first_joined->first;
  begin_generation(now);
}

void Group::begin_generation(GroupTime now) {
  generation_ = generation_.value == INT32_MAX ? Generation(1) : generation_.next();
  state_ = members_.empty() ? GroupState::kEmpty : GroupState::kCompletingRebalance;
  protocol_ = members_.empty() ? "" : select_protocol();
  emptied_ = members_.empty() ? now.wall : model::kNoTimestamp;
  phase_began_ = now.monotonic;
  changed_ = true;
  for (auto& [id, session] : members_) {
    session.member.assignment = Buffer();
    if (!session.join) continue;
    session.has_synced = false;
    session.renew(now);
    std::exchange(session.join, nullptr)(join_outcome(session));
  }
  count_bytes();
}

// Each member votes for the first of its protocols that all support. The leader's order breaks a tie.
std::string Group::select_protocol() const {
  std::vector<std::pair<std::string_view, size_t>> votes;
  for (const GroupProtocol& protocol : members_.at(leader_).member.protocols) {
    if (all_support(protocol.name, nullptr)) votes.emplace_back(protocol.name, 0);
  }
  STROM_CHECK(!votes.empty(), "the members of a group have no protocol in common");
  for (const auto& [id, session] : members_) {
    for (const GroupProtocol& protocol : session.member.protocols) {
      const auto candidate =
          std::ranges::find_if(votes, [&](const auto& vote) { return vote.first == protocol.name; });
      if (candidate == votes.end()) continue;
      ++candidate->second;
      break;
    }
  }
  return std::string(std::ranges::max(votes, {}, [](const auto& vote) { return vote.second; }).first);
}

JoinOutcome Group::join_outcome(const Session& session) const {
  JoinOutcome outcome{Code::kNone, session.member.id, generation_, protocol_type_, protocol_, leader_};
  if (session.member.id != leader_) return outcome;
  for (const auto& [id, other] : members_) {
    const Buffer* metadata = other.member.metadata(protocol_);
    STROM_CHECK(metadata != nullptr, "member {} does not support the protocol of its group", id);
    outcome.members.push_back({id, other.member.instance_id, *metadata});
  }
  return outcome;
}

}  // namespace strom::kafka

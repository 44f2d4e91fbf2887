// The half of Group that serves existing members: syncs, heartbeats, commits, departures and timeouts.
#include "kafka/group/group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace strom::kafka {

Group::Group(const GroupLimits& limits, Membership stored, GroupTime now)
    : limits_(limits),
      state_(stored.state),
      generation_(stored.generation),
      protocol_type_(std::move(stored.protocol_type)),
      protocol_(std::move(stored.protocol)),
      leader_(std::move(stored.leader)),
      emptied_(stored.emptied),
      phase_began_(now.monotonic) {
  for (GroupMember& member : stored.members) add_member(std::move(member), now);
  for (auto& [id, session] : members_) session.has_synced = state_ != GroupState::kCompletingRebalance;
  count_bytes();
}

void Group::Session::fail_requests(Code error) {
  if (join) std::exchange(join, nullptr)({.error = error, .member_id = member.id});
  if (sync) std::exchange(sync, nullptr)({.error = error});
}

Group::Session* Group::find(std::string_view member_id) {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

Group::Session* Group::find_instance(std::string_view instance_id) {
  const auto found = instances_.find(instance_id);
  return found == instances_.end() ? nullptr : find(found->second);
}

Code Group::check_identity(const MemberClaim& claim) {
  const Session* session = claim.instance_id ? find_instance(*claim.instance_id) : find(claim.member_id);
  if (session == nullptr) return Code::kUnknownMemberId;
  return session->member.id == claim.member_id ? Code::kNone : Code::kFencedInstanceId;
}

Code Group::check_generation(const MemberClaim& claim) {
  if (const Code error = check_identity(claim); error != Code::kNone) return error;
  return claim.generation == generation_ ? Code::kNone : Code::kIllegalGeneration;
}

Code Group::heartbeat(const MemberClaim& claim, GroupTime now) {
  if (const Code error = check_generation(claim); error != Code::kNone) return error;
  find(claim.member_id)->renew(now);
  return state_ == GroupState::kPreparingRebalance ? Code::kRebalanceInProgress : Code::kNone;
}

Code Group::admit_commit(const MemberClaim& claim, GroupTime now) {
  if (claim.generation < Generation(0) && members_.empty()) return Code::kNone;
  if (claim.is_anonymous()) return claim.is_transactional ? Code::kNone : Code::kUnknownMemberId;
  if (const Code error = check_generation(claim); error != Code::kNone) return error;
  if (claim.is_transactional) return Code::kNone;
  // Members commit while a rebalance is prepared, before they give up their partitions. Once the generation
  // has advanced, they do not know yet which partitions are theirs.
  if (state_ == GroupState::kCompletingRebalance) return Code::kRebalanceInProgress;
  find(claim.member_id)->renew(now);
  return Code::kNone;
}

Code Group::check_sync(const MemberSync& request) {
  if (const Code error = check_generation(request.claim); error != Code::kNone) return error;
  if (request.protocol_type.value_or(protocol_type_) != protocol_type_ ||
      request.protocol.value_or(protocol_) != protocol_) {
    return Code::kInconsistentGroupProtocol;
  }
  return state_ == GroupState::kPreparingRebalance ? Code::kRebalanceInProgress : Code::kNone;
}

void Group::sync(MemberSync request, size_t room, GroupTime now, SyncReply reply) {
  if (const Code error = check_sync(request); error != Code::kNone) return reply({.error = error});
  Session& session = *find(request.claim.member_id);
  session.has_synced = true;
  session.renew(now);
  if (state_ == GroupState::kCompletingRebalance && session.member.id == leader_) {
    const Code error = assign(std::move(request.assignments), room, now);
    if (error != Code::kNone) return reply({.error = error});
  }
  if (state_ == GroupState::kStable) return reply(sync_outcome(session));
  session.fail_requests(Code::kRebalanceInProgress);  // The client has given up on an earlier one.
  session.sync = std::move(reply);
}

Code Group::assign(std::vector<std::pair<std::string, Buffer>> assignments, size_t room, GroupTime now) {
  size_t growth = 0;
  for (const auto& [id, assignment] : assignments) growth += assignment.size();
  if (growth > room) {
    begin_rebalance(now);
    return Code::kGroupMaxSizeReached;
  }
  for (auto& [id, assignment] : assignments) {
    if (Session* session = find(id)) session->member.assignment = std::move(assignment);
  }
  state_ = GroupState::kStable;
  changed_ = true;
  count_bytes();
  for (auto& [id, session] : members_) {
    if (!session.sync) continue;
    session.renew(now);
    std::exchange(session.sync, nullptr)(sync_outcome(session));
  }
  return Code::kNone;
}

SyncOutcome Group::sync_outcome(const Session& session) const {
  return {.protocol_type = protocol_type_, .protocol = protocol_, .assignment = session.member.assignment};
}

Code Group::leave(const MemberClaim& claim, GroupTime now) {
  if (!claim.instance_id && invited_.erase(claim.member_id) > 0) {
    count_bytes();
    try_next_generation(now);
    return Code::kNone;
  }
  const Session* leaving = claim.instance_id ? find_instance(*claim.instance_id) : find(claim.member_id);
  if (leaving == nullptr) return Code::kUnknownMemberId;
  if (!claim.member_id.empty() && claim.member_id != leaving->member.id) return Code::kFencedInstanceId;
  remove_members([leaving](const Session& session) { return &session == leaving; }, now);
  try_next_generation(now);
  return Code::kNone;
}

void Group::remove_members(const std::function<bool(const Session&)>& is_gone, GroupTime now) {
  std::vector<std::string> gone;
  for (const auto& [id, session] : members_) {
    if (is_gone(session)) gone.push_back(id);
  }
  if (gone.empty()) return;
  for (std::string& id : gone) {
    find(id)->fail_requests(Code::kUnknownMemberId);
    erase_member(std::move(id));
  }
  changed_ = true;
  count_bytes();
  begin_rebalance(now);
}

void Group::tick(GroupTime now) {
  if (std::erase_if(invited_, [&](const auto& entry) { return entry.second <= now.monotonic; }) > 0)
    count_bytes();
  const bool sync_is_over = state_ != GroupState::kPreparingRebalance && phase_deadline() <= now.monotonic;
  remove_members(
      [&](const Session& session) {
        return !session.is_waiting() &&
               (session.expires <= now.monotonic || (sync_is_over && !session.has_synced));
      },
      now);
  try_next_generation(now);
}

Millis Group::phase_deadline() const {
  Millis timeout{0};
  for (const auto& [id, session] : members_) timeout = std::max(timeout, session.member.rebalance_timeout);
  return phase_began_ + timeout;
}

Millis Group::next_deadline() const {
  Millis next = gathers_until_.value_or(Millis::max());
  bool in_phase = state_ == GroupState::kPreparingRebalance && !gathers_until_;
  for (const auto& [id, expires] : invited_) next = std::min(next, expires);
  for (const auto& [id, session] : members_) {
    if (!session.is_waiting()) next = std::min(next, session.expires);
    in_phase = in_phase || !session.has_synced;
  }
  return in_phase ? std::min(next, phase_deadline()) : next;
}

void Group::abort_requests(Code error) {
  for (auto& [id, session] : members_) session.fail_requests(error);
}

void Group::add_member(GroupMember member, GroupTime now) {
  if (member.instance_id) instances_[*member.instance_id] = member.id;
  const auto [position, added] = members_.try_emplace(member.id);
  STROM_CHECK(added, "duplicate group member {}", member.id);
  position->second.member = std::move(member);
  position->second.renew(now);
}

void Group::erase_member(std::string member_id) {
  const Session& session = *find(member_id);
  STROM_CHECK(!session.is_waiting(), "member {} is removed while its request waits", member_id);
  if (session.member.instance_id) instances_.erase(*session.member.instance_id);
  members_.erase(member_id);
}

void Group::count_bytes() {
  bytes_ = 0;
  for (const auto& [id, session] : members_) bytes_ += session.member.bytes();
  for (const auto& [id, expires] : invited_) bytes_ += 96 + id.size();
}

Membership Group::membership() const {
  Membership stored{state_, generation_, protocol_type_, protocol_, leader_, {}, emptied_};
  stored.members.reserve(members_.size());
  for (const auto& [id, session] : members_) stored.members.push_back(session.member);
  return stored;
}

}  // namespace strom::kafka

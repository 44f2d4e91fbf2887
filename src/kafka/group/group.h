// Group: the members of one consumer group, and the classic rebalance protocol between them.
//
//     Empty -> PreparingRebalance -> CompletingRebalance -> Stable
//                ^  waits for joins     waits for the          |
//                |                      leader's assignment    |
//                +---- a member joins, changes or leaves ------+
//
// Subscriptions and assignments are opaque, so eager and cooperative consumers and Connect workers all use
// the same transitions. Pure: it is told the time, and it knows nothing of storage. Any one thread.
// Upstream counterpart: Kafka's ClassicGroup.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "kafka/error.h"
#include "kafka/group/group_values.h"

namespace strom::kafka {

// Who a request claims to come from.
struct MemberClaim {
  std::string member_id = {};
  std::optional<std::string> instance_id = std::nullopt;
  Generation generation = kNoGeneration;
  bool is_transactional = false;  // a producer commits for the member
  bool knows_epochs = false;      // the request has a version that the consumer protocol may use

  // A client that assigns partitions itself, or an administrator, commits without being a member.
  bool is_anonymous() const { return generation < Generation(0) && member_id.empty() && !instance_id; }
};

struct MemberJoin {
  GroupMember member;  // its ID is empty in a first request
  std::string protocol_type;
  std::string random_id;  // becomes part of a new member ID
  // The client repeats a first request with the ID that it is given, so a lost response leaves no member.
  bool confirms_member_id = true;
  // The client can lead without computing a new assignment.
  bool can_skip_assignment = false;
};

struct JoinOutcome {
  struct Member {
    std::string id;
    std::optional<std::string> instance_id;
    Buffer metadata;
  };
  Code error = Code::kNone;
  std::string member_id = {};
  Generation generation = kNoGeneration;
  std::string protocol_type = {};
  std::string protocol = {};
  std::string leader = {};
  std::vector<Member> members = {};  // only for the leader
  bool skip_assignment = false;
};

struct MemberSync {
  MemberClaim claim;
  std::optional<std::string> protocol_type = std::nullopt;
  std::optional<std::string> protocol = std::nullopt;
  std::vector<std::pair<std::string, Buffer>> assignments = {};  // by member ID, from the leader
};

struct SyncOutcome {
  Code error = Code::kNone;
  std::string protocol_type = {};
  std::string protocol = {};
  Buffer assignment = {};
};

// Each is called exactly once, during this or a later call to the group, and must not call the group.
using JoinReply = std::move_only_function<void(JoinOutcome)>;
using SyncReply = std::move_only_function<void(SyncOutcome)>;

class Group {
 public:
  // `limits` outlives the group. The sessions of stored members, and a stored rebalance, start again `now`.
  Group(const GroupLimits& limits, Membership stored, GroupTime now);

  // `room` is the number of bytes by which the group may grow.
  void join(MemberJoin request, size_t room, GroupTime now, JoinReply reply);
  void sync(MemberSync request, size_t room, GroupTime now, SyncReply reply);
  Code heartbeat(const MemberClaim& claim, GroupTime now);
  // Ignores the claim's generation. An instance ID alone identifies a static member.
  Code leave(const MemberClaim& claim, GroupTime now);
  // Returns whether the sender may commit offsets. A member's commit counts as a heartbeat.
  Code admit_commit(const MemberClaim& claim, GroupTime now);

  // Applies the timeouts that have passed.
  void tick(GroupTime now);
  // Returns a monotonic time before which tick() has nothing to do. Heartbeats and commits never lower it.
  Millis next_deadline() const;
  // Replies to all waiting requests with `error`. The group must not be used afterwards.
  void abort_requests(Code error);

  GroupState state() const { return state_; }
  const std::string& protocol_type() const { return protocol_type_; }
  size_t size() const { return members_.size(); }
  // Returns whether it has neither members nor clients that are about to join.
  bool is_idle() const { return members_.empty() && invited_.empty(); }
  model::Timestamp emptied() const { return emptied_; }
  size_t bytes() const { return bytes_; }
  Membership membership() const;
  // Returns whether membership() must be stored before the replies since the last call are sent.
  bool take_changed() { return std::exchange(changed_, false); }

 private:
  struct Session {
    GroupMember member;
    Millis expires{0};  // does not apply while a request waits
    JoinReply join = nullptr;
    SyncReply sync = nullptr;
    bool has_synced = true;  // in this generation

    bool is_waiting() const { return join != nullptr || sync != nullptr; }
    void renew(GroupTime now) { expires = now.monotonic + member.session_timeout; }
    void fail_requests(Code error);
  };

  // group.cc
  Session* find(std::string_view member_id);
  Session* find_instance(std::string_view instance_id);
  Code check_identity(const MemberClaim& claim);
  Code check_generation(const MemberClaim& claim);
  Code check_sync(const MemberSync& request);
  Code assign(std::vector<std::pair<std::string, Buffer>> assignments, size_t room, GroupTime now);
  SyncOutcome sync_outcome(const Session& session) const;
  void remove_members(const std::function<bool(const Session&)>& is_gone, GroupTime now);
  Millis phase_deadline() const;
  void add_member(GroupMember member, GroupTime now);
  void erase_member(std::string member_id);
  void count_bytes();

  // group_join.cc
  Code check_join(const MemberJoin& request, const Session* known, size_t room) const;
  bool all_support(std::string_view protocol, const Session* except) const;
  void join_new(MemberJoin request, GroupTime now, JoinReply reply);
  void join_known(Session& session, GroupMember member, GroupTime now, JoinReply reply);
  void join_restarted(Session& old, MemberJoin request, GroupTime now, JoinReply reply);
  void await_generation(Session& session, GroupTime now, JoinReply reply);
  void begin_rebalance(GroupTime now);
  void try_next_generation(GroupTime now);
  void begin_generation(GroupTime now);
  std::string select_protocol() const;
  JoinOutcome join_outcome(const Session& session) const;

  const GroupLimits& limits_;
  GroupState state_;
  Generation generation_;
  std::string protocol_type_;
  std::string protocol_;
  std::string leader_;
  model::Timestamp emptied_;
  std::map<std::string, Session, std::less<>> members_;
  std::map<std::string, std::string, std::less<>> instances_;  // member IDs by instance ID
  std::map<std::string, Millis, std::less<>> invited_;         // unconfirmed member IDs, and their expiry
  Millis phase_began_;                                         // of the wait for joins or for syncs
  std::optional<Millis> gathers_until_;                        // during the initial rebalance delay
  size_t bytes_ = 0;
  bool changed_ = false;
};

}  // namespace strom::kafka

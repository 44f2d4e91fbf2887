// ConsumerGroup: the members of one group that uses the consumer protocol of KIP-848.
//
// A change of members, subscriptions or topics raises the group's epoch, and the next heartbeat computes each
// member's target. A member then moves towards its target by itself, with one step per heartbeat:
//
//     is told to release what it loses -> reports that -> gets the new epoch, and each gained partition
//                                                         as soon as no other member holds it
//
// So a partition never has two holders. Pure: it is told the time, and it knows nothing of storage. Any one
// thread. Upstream counterpart: Kafka's ConsumerGroup.
#pragma once

#include "kafka/group/consumer_subscriptions.h"
#include "kafka/group/group.h"

namespace strom::kafka {

// An absent field has not changed since the member's last heartbeat.
struct ConsumerHeartbeat {
  std::string member_id = {};
  Generation epoch = kJoiningEpoch;
  std::optional<std::string> instance_id = std::nullopt;
  std::optional<std::string> rack = std::nullopt;
  std::string client_id = {};
  std::string client_host = {};
  std::optional<Millis> rebalance_timeout = std::nullopt;
  std::optional<Assignor> assignor = std::nullopt;
  std::optional<std::vector<std::string>> topics = std::nullopt;  // sorted, without duplicates
  std::optional<std::string> pattern = std::nullopt;              // an empty one removes the member's
  std::optional<ConsumerPartitions> owned = std::nullopt;
  std::string viewer = {};  // the same for senders with the same permissions
  // What the member's pattern matches now for that viewer. A request with a pattern must have it.
  std::optional<PatternMatches> matches = std::nullopt;
  TableFilter may_see = nullptr;  // It runs on the group's thread.
};

struct ConsumerOutcome {
  Code error = Code::kNone;
  std::string message = {};
  Generation epoch{0};
  std::optional<ConsumerPartitions> assignment = std::nullopt;  // absent if the member has it
};

struct ConsumerRenewal {
  // The response is the request's own epoch. Otherwise the request must be passed to heartbeat().
  bool is_settled = false;
  // The caller should match this pattern, and call renew() again with the matches.
  std::optional<std::string> pattern = std::nullopt;
};

class ConsumerGroup {
 public:
  // `limits` and `lookup` outlive the group. Sessions and rebalance timeouts start again `now`.
  ConsumerGroup(const GroupLimits& limits, const TopicLookup& lookup, ConsumerMembership stored,
                GroupTime now);

  // Renews the sender's session. The result never depends on a change that may not be durable.
  ConsumerRenewal renew(const ConsumerHeartbeat& request, GroupTime now);
  // Serves any heartbeat. `room` is the number of bytes by which the group may grow.
  ConsumerOutcome heartbeat(ConsumerHeartbeat request, size_t room, GroupTime now);
  // Removes a member for an administrator. An instance ID alone identifies a static member.
  Code leave(const MemberClaim& claim, GroupTime now);
  // A commit with an earlier epoch is valid for the partitions that the member has held since that epoch.
  Code admit_commit(const MemberClaim& claim, std::span<const OffsetUpdate> updates) const;
  Code admit_fetch(const MemberClaim& claim) const;

  // Removes the members whose session or rebalance timeout has passed.
  void tick(GroupTime now);
  // Returns a monotonic time before which tick() has nothing to do. renew() never lowers it.
  Millis next_deadline() const;

  GroupState state() const;
  // Returns the assignor that most members ask for.
  Assignor assignor() const;
  size_t size() const { return members_.size(); }
  model::Timestamp emptied() const { return emptied_; }
  size_t bytes() const { return member_bytes_ + subscriptions_.bytes(); }
  std::set<std::string> subscribed_topics() const { return subscriptions_.names(); }
  ConsumerMembership membership() const;
  // Returns whether membership() must be stored before the outcomes since the last call are sent.
  bool take_changed() { return std::exchange(changed_, false); }

 private:
  struct Session {
    ConsumerMember member;
    Millis expires{0};
    std::optional<Millis> release_by = std::nullopt;  // while it holds revoked partitions
    std::vector<model::TableId> hidden = {};          // from the sender of its last heartbeat, sorted
  };

  // consumer_group.cc
  static size_t bytes_of(const ConsumerMember& member);
  Session* find(const std::string& member_id);
  Session* find_instance(const std::optional<std::string>& instance_id);
  Session& add_member(ConsumerMember member, GroupTime now);
  void remove_member(const Session& session, GroupTime now);
  void raise_epoch();
  void update_targets(Session& sender, const TableFilter& may_see, GroupTime now);
  bool has_reached_target(const ConsumerMember& member) const;

  // consumer_heartbeat.cc
  ConsumerOutcome check_sender(const ConsumerHeartbeat& request, const Session* known) const;
  bool has_room(const ConsumerHeartbeat& request, const Session* known, size_t room) const;
  ConsumerOutcome depart(Session& session, Generation epoch, GroupTime now);
  Session& admit(const ConsumerHeartbeat& request, Session* known, GroupTime now);
  void update_member(ConsumerMember& member, ConsumerHeartbeat& request);
  void reconcile(Session& session, const ConsumerHeartbeat& request, GroupTime now);
  void release_revoked(Session& session);
  bool can_advance(const Session& session) const;

  const GroupLimits& limits_;
  ConsumerSubscriptions subscriptions_;
  Generation epoch_;
  Generation assignment_epoch_;
  model::Timestamp emptied_;
  std::map<std::string, Session> members_;
  std::map<std::string, std::string> instances_;  // member IDs by instance ID
  std::set<ConsumerPartition> held_;              // by all members
  Millis next_refresh_ = Millis::min();           // of the topics
  Millis next_assignment_ = Millis::min();
  size_t member_bytes_ = 0;
  bool changed_ = false;
};

}  // namespace strom::kafka

// GroupSet: the consumer groups of one bucket of the internal table, with their committed offsets.
// Every call changes memory at once and records which rows have changed. The owner stores take_changes(), and
// holds back each result until the changes before it are durable. Pure; any one thread.
#pragma once

#include <memory>
#include <span>

#include "kafka/group/consumer_group.h"
#include "kafka/group/group.h"
#include "kafka/group/pending_offsets.h"

namespace strom::kafka {

class GroupSet {
 public:
  struct Entry {
    Group group;  // has no members while `consumers` is set
    std::map<model::TableBucket, CommittedOffset> offsets = {};
    model::Timestamp last_commit = model::kNoTimestamp;
    std::unique_ptr<ConsumerGroup> consumers = nullptr;  // if the last member used the consumer protocol
    std::map<model::TableId, CopyMark> marks = {};

    // These hold for both protocols.
    size_t size() const { return consumers ? consumers->size() : group.size(); }
    GroupState state() const { return consumers ? consumers->state() : group.state(); }
    std::string protocol_type() const { return consumers ? "consumer" : group.protocol_type(); }
    std::string_view type() const { return consumers ? "consumer" : "classic"; }
    size_t member_bytes() const { return group.bytes() + (consumers ? consumers->bytes() : 0); }
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  // Only heartbeats of the consumer protocol need `lookup`.
  explicit GroupSet(const GroupLimits& limits, TopicLookup lookup = nullptr)
      : limits_(limits), lookup_(std::move(lookup)) {}
  GroupSet(const GroupSet&) = delete;
  GroupSet& operator=(const GroupSet&) = delete;

  // Adds a stored row, whatever the limits are. Rows may come in any order, but before all other calls.
  void restore(GroupRow row, GroupTime now);

  // These are described in Group. Every `id` must be a valid group ID. A group changes its protocol only
  // while it is empty. Until then, a consumer with the other protocol gets COORDINATOR_LOAD_IN_PROGRESS, and
  // retries.
  void join(const std::string& id, MemberJoin request, GroupTime now, JoinReply reply);
  void sync(const std::string& id, MemberSync request, GroupTime now, SyncReply reply);
  Code heartbeat(const std::string& id, const MemberClaim& claim, GroupTime now);
  Code leave(const std::string& id, const MemberClaim& claim, GroupTime now);
  // These are described in ConsumerGroup.
  ConsumerRenewal renew_consumer(const std::string& id, const ConsumerHeartbeat& request, GroupTime now);
  ConsumerOutcome consumer_heartbeat(const std::string& id, ConsumerHeartbeat request, GroupTime now);

  // Commits all updates or none. An anonymous commit creates the group.
  Code commit(const std::string& id, const MemberClaim& claim, std::vector<OffsetUpdate> updates,
              GroupTime now);
  // The same in a transaction, whose marker decides. An offset that is committed meanwhile stays.
  Code commit_pending(const std::string& id, MemberClaim claim, const GroupAdmission& admission,
                      std::vector<OffsetUpdate> updates, GroupTime now);
  // A marker may be repeated, and needs neither the group nor pending offsets. Only a commit with the number
  // of the pending offsets stores them. A higher number discards them, and a lower one has no effect.
  void end_transaction(const std::string& id, const model::TransactionMarker& marker, GroupTime now);
  const PendingOffsets& pending() const { return pending_; }
  // Deletes a group without members, and its offsets. Both also delete pending offsets.
  Code remove(const std::string& id);
  void remove_offsets(const std::string& id, std::span<const model::TableBucket> buckets);

  // Stores a mirror's offsets, unless the group has moved in that topic: it has, or has had since the first
  // copy, a member that subscribes to it or an offset of its own. Deleting all of the group's offsets
  // in the topic undoes that. No metadata may exceed kMaxOffsetMetadataBytes.
  CopyOutcome copy(const std::string& id, const OffsetCopy& source, GroupTime now);
  // Starts the retention of the copied offsets in topics that are no longer mirrored.
  void release_copies(GroupTime now, const std::function<bool(model::TableId)>& is_mirrored);

  // Returns null if the group does not exist.
  const Entry* find(std::string_view id) const;
  const Entries& entries() const { return entries_; }
  // Estimates the memory of all groups.
  size_t bytes() const { return bytes_ + pending_.bytes(); }

  // Applies the session and rebalance timeouts of all groups. It has no effect before next_deadline().
  void tick(GroupTime now);
  Millis next_deadline() const { return next_deadline_; }
  // Deletes each group that has no open transaction, and has had no member, commit or held copy for the
  // retention time, and returns their IDs. Of other groups, it deletes the offsets of that age whose bucket
  // does not exist.
  std::vector<std::string> expire(GroupTime now,
                                  const std::function<bool(const model::TableBucket&)>& exists);
  // Replies to all waiting requests with `error`. The set must not be used afterwards.
  void abort_requests(Code error);

  bool has_changes() const { return !changed_.empty() || pending_.has_changes(); }
  // Returns the current value of each row that has changed since the last call. They must take effect in
  // order, so that a transaction's offsets are stored before its row is cleared.
  std::vector<GroupRow> take_changes();

 private:
  struct ChangedRows {
    bool membership = false;
    bool consumers = false;
    std::set<model::TableBucket> offsets;
    std::set<model::TableId> marks;
  };

  Entries::iterator create(const std::string& id, Membership membership, GroupTime now);
  void erase(Entries::iterator entry);
  void forget(Entries::iterator entry);
  size_t room() const;
  size_t membership_room(const Entry& entry) const;
  Code admit_commit(Entries::iterator entry, const MemberClaim& claim, std::span<const OffsetUpdate> updates,
                    GroupTime now);
  void set_consumers(Entries::iterator entry, std::unique_ptr<ConsumerGroup> consumers);
  // Records the effects of a call to the group, which had `before` bytes.
  void account(Entries::iterator entry, size_t before);
  void put_offset(Entries::iterator entry, const model::TableBucket& bucket, CommittedOffset value);
  static size_t offset_bytes(std::string_view id, const CommittedOffset& value);
  static size_t mark_bytes(std::string_view id, const CopyMark& mark);
  static size_t entry_bytes(std::string_view id);
  // These are in copied_offsets.cc.
  void put_mark(Entries::iterator entry, model::TableId table, std::optional<CopyMark> mark);
  void mark_moved(Entries::iterator entry, model::TableId table);
  void mark_subscribed(Entries::iterator entry);
  void remove_unused_marks(Entries::iterator entry);
  bool has_moved(Entries::iterator entry, const OffsetCopy& source);

  const GroupLimits limits_;
  const TopicLookup lookup_;
  Entries entries_;
  PendingOffsets pending_;
  std::map<std::string, ChangedRows> changed_;
  size_t bytes_ = 0;
  size_t deleted_bytes_ = 0;  // count against the limit until their deletions are taken
  Millis next_deadline_ = Millis::max();
};

}  // namespace strom::kafka

// GroupSet: the consumer groups of one bucket of the internal table, with their committed offsets.
// Every call changes memory at once and records which rows have changed. The owner stores take_changes(), and
// holds back each result until the changes before it are durable. Pure; any one thread.
#pragma once

#include <span>

#include "kafka/group/group.h"

namespace strom::kafka {

struct OffsetUpdate {
  model::TableBucket bucket;
  CommittedOffset value;  // GroupSet sets the commit time
};

class GroupSet {
 public:
  struct Entry {
    Group group;
    std::map<model::TableBucket, CommittedOffset> offsets = {};
    model::Timestamp last_commit = model::kNoTimestamp;
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  explicit GroupSet(const GroupLimits& limits) : limits_(limits) {}
  GroupSet(const GroupSet&) = delete;
  GroupSet& operator=(const GroupSet&) = delete;

  // Adds a stored row, whatever the limits are. Rows may come in any order, but before all other calls.
  void restore(GroupRow row, GroupTime now);

  // These are described in Group. Every `id` must be a valid group name.
  void join(const std::string& id, MemberJoin request, GroupTime now, JoinReply reply);
  void sync(const std::string& id, MemberSync request, GroupTime now, SyncReply reply);
  Code heartbeat(const std::string& id, const MemberClaim& claim, GroupTime now);
  Code leave(const std::string& id, const MemberClaim& claim, GroupTime now);

  // Commits all updates or none. An anonymous commit creates the group.
  Code commit(const std::string& id, const MemberClaim& claim, std::vector<OffsetUpdate> updates,
              GroupTime now);
  // Deletes a group without members, and its offsets.
  Code remove(const std::string& id);
  void remove_offsets(const std::string& id, std::span<const model::TableBucket> buckets);

  // Returns null if the group does not exist.
  const Entry* find(std::string_view id) const;
  const Entries& entries() const { return entries_; }
  // Estimates the memory of all groups.
  size_t bytes() const { return bytes_; }

  // Applies the session and rebalance timeouts of all groups. It has no effect before next_deadline().
  void tick(GroupTime now);
  Millis next_deadline() const { return next_deadline_; }
  // Deletes each group that has had neither a member nor a commit for the retention time, and returns their
  // IDs. Of other groups, it deletes the offsets of that age whose bucket does not exist.
  std::vector<std::string> expire(GroupTime now,
                                  const std::function<bool(const model::TableBucket&)>& exists);
  // Replies to all waiting requests with `error`. The set must not be used afterwards.
  void abort_requests(Code error);

  bool has_changes() const { return !changed_.empty(); }
  // Returns the current value of each row that has changed since the last call.
  std::vector<GroupRow> take_changes();

 private:
  struct ChangedRows {
    bool membership = false;
    std::set<model::TableBucket> offsets;
  };

  Entries::iterator create(const std::string& id, Membership membership, GroupTime now);
  void erase(Entries::iterator entry);
  void forget(Entries::iterator entry);
  size_t room() const;
  size_t membership_room(const Group& group) const;
  // Records the effects of a call to the group, which had `before` bytes.
  void account(Entries::iterator entry, size_t before);
  void put_offset(Entries::iterator entry, const model::TableBucket& bucket, CommittedOffset value);

  const GroupLimits limits_;
  Entries entries_;
  std::map<std::string, ChangedRows> changed_;
  size_t bytes_ = 0;
  size_t deleted_bytes_ = 0;  // count against the limit until their deletions are taken
  Millis next_deadline_ = Millis::max();
};

}  // namespace strom::kafka

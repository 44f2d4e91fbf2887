// PendingOffsets: the offsets that producers have committed in open transactions, for the groups of one
// bucket, and the numbers of recent markers. The markers fence a commit that was verified before its
// transaction ended, and arrives after that. Only GroupSet changes it. Pure; any one thread.
// Format: docs/formats/consumer-groups.md.
#pragma once

#include <map>
#include <set>

#include "kafka/error.h"
#include "kafka/group/group_values.h"

namespace strom::kafka {

// The transaction to which the transaction coordinator has admitted a group.
struct GroupAdmission {
  std::string transactional_id;
  model::Producer producer;
  model::TransactionNumber number;
  Millis asked{0};  // a monotonic time from before the coordinator was asked
};

struct OpenGroupTransaction {
  std::string group;
  std::string transactional_id;
  model::Producer producer;
  model::TransactionNumber number;
  model::Timestamp began;  // the time of its first offsets in this group
};

class PendingOffsets {
 public:
  // Recent markers may take this much memory, which holds about 4,000 of them.
  static constexpr size_t kMaxMarkerBytes = 1 << 20;
  static constexpr Millis kMarkerRetention = std::chrono::minutes(1);

  void restore(std::string group, model::WriterId producer, GroupTransaction stored, GroupTime now);

  // Adds all updates or none. `room` is the number of bytes by which this may grow.
  Code add(const std::string& group, const GroupAdmission& admission, std::vector<OffsetUpdate> updates,
           size_t room, GroupTime now);
  // Returns the offsets that the marker commits.
  std::vector<OffsetUpdate> end(const std::string& group, const model::TransactionMarker& marker,
                                GroupTime now);
  // Keeps open transactions from overwriting an offset that has just been committed.
  void supersede(const std::string& group, const model::TableBucket& bucket) {
    supersede_before(group, bucket, next_order_);
  }
  // Removes the pending offsets of one bucket, or of all. The transactions stay open.
  void remove(const std::string& group, const std::optional<model::TableBucket>& bucket);
  // Forgets the markers that are older than their retention.
  void expire(GroupTime now);

  // Returns the buckets in which the group has a pending offset.
  std::set<model::TableBucket> buckets(const std::string& group) const;
  size_t open_count(const std::string& group) const;
  std::vector<OpenGroupTransaction> open() const;
  // Estimates the memory of the open transactions.
  size_t bytes() const { return bytes_; }

  bool has_changes() const { return !changed_.empty(); }
  // Appends the current value of each row that has changed since the last call.
  void take_changes(std::vector<GroupRow>& rows);

 private:
  using Key = std::pair<std::string, model::WriterId>;
  struct Ended {
    GroupTransaction row;
    Millis time;
  };

  Code check_admission(const Key& key, const GroupAdmission& admission) const;
  void supersede_before(const std::string& group, const model::TableBucket& bucket, int64_t order);
  void put_open(const Key& key, GroupTransaction transaction);
  void put_ended(const Key& key, GroupTransaction transaction, GroupTime now);
  void erase(const Key& key);
  void forget_oldest();

  // A key is in at most one of the two.
  std::map<Key, GroupTransaction> open_;
  std::map<Key, Ended> ended_;
  std::set<std::pair<Millis, Key>> ended_by_time_;
  Millis forgotten_until_ = Millis::min();  // the time of the newest marker that was forgotten
  int64_t next_order_ = 0;
  size_t bytes_ = 0;
  size_t marker_bytes_ = 0;
  std::set<Key> changed_;
};

}  // namespace strom::kafka

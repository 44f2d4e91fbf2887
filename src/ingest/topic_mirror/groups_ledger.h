// GroupLedger: what a mirror knows of its source's consumer groups. It chooses the groups to read, turns
// their offsets into copies, and tracks up to which request each has been copied. Requests are numbered from
// 1, and a reading that begins after request n serves all up to n. Pure; any one thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/group_copies.h"
#include "ingest/topic_mirror/groups_source.h"
#include "ingest/topic_mirror/groups_topic.h"

namespace strom::ingest::topic_mirror {

// A partition whose copied offset is not yet the source's.
struct PartitionWait {
  int64_t served = 0;  // the last request that it does not hold up
  // Copying this offset serves the requests up to `goal_request`, even if the group has read on.
  std::optional<int64_t> goal = {};
  int64_t goal_request = 0;
  int64_t offset = 0;                                 // in the last reading
  std::optional<async::Instant> unstable_since = {};  // An open transaction may replace `offset`.
  bool hangs = false;                                 // That has lasted for long.
  bool is_past_source_end = false;                    // It holds up nothing, since no wait would end it.
};

struct GroupInTopic {
  int64_t served = 0;  // the last request that it does not hold up, apart from `waits`
  std::map<int32_t, PartitionWait> waits = {};
  // When a rewind or a deletion was first held back. It needs a later check of the topic's history.
  std::optional<async::Instant> held_since = {};
  size_t digest = 0;           // of the source's offsets
  bool may_be_stored = false;  // This cluster may have a copy.
  bool lacks_metadata = false;
  bool is_moved = false;
  // These are for a group that has moved.
  bool was_copied = false;
  int64_t repeated = 0;  // by how many offsets the source is ahead of those with which it moved
  std::optional<async::Instant> source_commit = {};  // when it was last seen to commit in the source
};

struct KnownGroup {
  bool is_listed = false;
  bool has_members = false;                    // in the source
  int64_t tried = 0;                           // the last request after which it was read, or that failed
  int64_t served = 0;                          // the same without failures
  std::optional<async::Instant> visited = {};  // absent if it must be read at once
  std::optional<async::Instant> changed = {};
  std::optional<Error> failure = {};
  async::Instant failing_since = {};
  std::map<std::string, GroupInTopic> topics = {};  // also those that are not mirrored

  // Returns whether only a user can end the failure.
  bool needs_user() const;
};

struct GroupVisit {
  std::string group;
  Result<GroupReading> reading;
  int64_t request = 0;    // the last one before the reading
  async::Instant read{};  // when the reading ended
  client::GroupCopy copy = {};
};

// By topic, high watermarks of the source that were read after the groups' offsets.
using SourceWatermarks = std::map<std::string, std::vector<int64_t>>;

class GroupLedger {
 public:
  // A round reads at most this many groups, apart from new ones and those that a request waits for.
  static constexpr size_t kGroupsPerRound = 400;
  using Groups = std::map<std::string, KnownGroup>;
  using Topics = std::map<std::string, GroupTopic, std::less<>>;

  // These return whether a topic was added, replaced, promoted or removed.
  bool set_topic(const std::string& name, GroupTopic topic);
  bool remove_topic(const std::string& name);
  int64_t request(async::Instant now);
  int64_t last_request() const { return request_; }

  // Notes a copy of an earlier worker, which must be deleted if the source no longer has the offsets.
  void add_stored(const std::string& group, const std::string& topic);
  // `listing` has only selected groups, and began after `request`.
  void take_listing(const GroupListing& listing, int64_t request);

  // Returns the groups to read now. Without `is_round`, only those that are new or that a request waits for.
  std::vector<std::string> choose(async::Instant now, bool is_round) const;
  // Returns a partition count for each topic in which one of these groups has waited since its last visit.
  std::map<std::string, size_t> awaited_topics(const std::vector<std::string>& groups) const;
  // Sets the visit's copy.
  void plan(GroupVisit& visit);
  void take(const GroupVisit& visit, const client::GroupCopyResult& result,
            const SourceWatermarks& watermarks);

  const Groups& groups() const { return groups_; }
  const Topics& topics() const { return topics_; }
  int64_t listed_request() const { return listed_request_; }  // the last one that a complete listing followed
  int64_t listing_tried() const { return listing_tried_; }
  const std::optional<Error>& listing_failure() const { return listing_failure_; }
  bool has_listed() const { return has_listed_; }

 private:
  bool may_advance(const KnownGroup& group, async::Instant now) const;
  bool is_busy(const KnownGroup& group, async::Instant now) const;
  void take_reading(const GroupVisit& visit, KnownGroup& group) const;
  void take_copy(const GroupVisit& visit, const client::TopicCopy& copy,
                 const client::TopicCopyResult& result, const SourceWatermarks& watermarks,
                 KnownGroup& group) const;
  void update_waits(const GroupVisit& visit, const client::TopicCopy& copy,
                    const SourceWatermarks& watermarks, GroupInTopic& state) const;

  Groups groups_;
  Topics topics_;
  int64_t request_ = 0;
  async::Instant requested_{};
  int64_t listed_request_ = 0;
  int64_t listing_tried_ = 0;
  bool has_listed_ = false;
  std::optional<Error> listing_failure_;
};

}  // namespace strom::ingest::topic_mirror

// The values that describe a consumer group, and its limits. Any thread.
// Format of the stored ones: docs/formats/consumer-groups.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "kafka/group/consumer_values.h"
#include "model/transaction_marker.h"

namespace strom::kafka {

inline constexpr size_t kMaxGroupIdBytes = INT16_MAX;
// Applies to instance IDs, protocol types, protocol names, and the member IDs that clients choose.
inline constexpr size_t kMaxGroupNameBytes = 255;
inline constexpr size_t kMaxMemberProtocols = 32;
// Applies to the subscriptions and assignments of one group, and to the offsets of one transaction in a
// group. Each is stored in one row.
inline constexpr size_t kMaxMembershipBytes = 16 << 20;
inline constexpr size_t kMaxOffsetMetadataBytes = 4096;

// Returns whether `name` is UTF-8 of 1 to kMaxGroupNameBytes bytes.
bool is_valid_group_name(std::string_view name);
// Returns whether `id` is UTF-8 of at most kMaxGroupIdBytes bytes. Older releases store only valid names.
bool is_valid_group_id(std::string_view id);

struct GroupLimits {
  Millis min_session_timeout = std::chrono::seconds(6);
  Millis max_session_timeout = std::chrono::minutes(30);
  Millis initial_rebalance_delay = std::chrono::seconds(3);
  Millis offset_retention = std::chrono::days(7);
  size_t max_members = 2000;
  size_t max_bytes = 64 << 20;  // of all groups of one GroupSet
  // In the consumer protocol, the server chooses these.
  Millis consumer_session_timeout = std::chrono::seconds(45);
  Millis consumer_heartbeat_interval = std::chrono::seconds(5);
};

// Timeouts use the monotonic time. Retention uses the wall time, because it spans restarts.
struct GroupTime {
  Millis monotonic{0};
  model::Timestamp wall;
};

// The last two occur only in the consumer protocol, and the two rebalances only in the classic one.
enum class GroupState : uint8_t {
  kEmpty,
  kPreparingRebalance,
  kCompletingRebalance,
  kStable,
  kAssigning,
  kReconciling,
};

// Returns the state's name on the wire and in the table, such as "PreparingRebalance".
std::string_view to_string(GroupState state);
// Ignores case.
std::optional<GroupState> parse_group_state(std::string_view name);

// An assignment strategy that a member supports, with the member's subscription in that strategy's format.
struct GroupProtocol {
  std::string name;
  Buffer metadata;

  friend bool operator==(const GroupProtocol&, const GroupProtocol&) = default;
};

struct GroupMember {
  std::string id;
  std::optional<std::string> instance_id;  // of a static member
  std::string client_id;
  std::string client_host;
  Millis session_timeout{0};
  Millis rebalance_timeout{0};
  std::vector<GroupProtocol> protocols;  // in order of preference
  Buffer assignment;

  // Returns null if the member does not support the protocol.
  const Buffer* metadata(std::string_view protocol) const;
  // Estimates the memory that the member needs.
  size_t bytes() const;
  friend bool operator==(const GroupMember&, const GroupMember&) = default;
};

// Everything that a new coordinator needs to continue a group without a rebalance.
struct Membership {
  GroupState state = GroupState::kEmpty;
  Generation generation{0};
  std::string protocol_type;  // empty if the group has never had a member
  std::string protocol;
  std::string leader;
  std::vector<GroupMember> members;
  model::Timestamp emptied = model::kNoTimestamp;  // when the last member left

  friend bool operator==(const Membership&, const Membership&) = default;
};

struct CommittedOffset {
  model::Offset offset;  // of the next record to read
  model::LeaderEpoch leader_epoch{-1};
  std::string metadata = {};
  model::Timestamp committed = model::kNoTimestamp;

  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};

struct OffsetUpdate {
  model::TableBucket bucket;
  CommittedOffset value;  // GroupSet sets the commit time
};

struct PendingOffset {
  model::TableBucket bucket;
  CommittedOffset value;
  int64_t order = 0;           // of its arrival among the pending offsets of the table's bucket
  bool is_superseded = false;  // an offset that arrived later has been committed

  friend bool operator==(const PendingOffset&, const PendingOffset&) = default;
};

// A producer's open transaction in a group, or else the number of its last marker.
struct GroupTransaction {
  std::string transactional_id = {};
  int16_t epoch = 0;
  model::TransactionNumber number{0};
  bool is_open = false;
  model::Timestamp time = model::kNoTimestamp;  // of its first offsets, or of the marker
  std::vector<PendingOffset> offsets = {};      // sorted by bucket

  friend bool operator==(const GroupTransaction&, const GroupTransaction&) = default;
};

struct PartitionOffset {
  model::BucketId partition;
  model::Offset offset;

  friend bool operator==(const PartitionOffset&, const PartitionOffset&) = default;
};

// Says that a mirror has copied a group's offsets in one topic. Offsets without a mark are the group's own.
struct CopyMark {
  std::string topic = {};
  int64_t stamp = 0;      // of the last copy
  bool is_moved = false;  // The group has since had a member or a commit in this topic.
  bool is_held = false;   // The group does not expire, because the topic may still be mirrored.
  model::Timestamp time = model::kNoTimestamp;  // when it was last held
  std::vector<PartitionOffset> moved_at = {};   // the copied offsets with which the group moved

  friend bool operator==(const CopyMark&, const CopyMark&) = default;
};

// All offsets that a group has in one topic of a mirror's source.
struct OffsetCopy {
  model::TableId table;
  std::string topic;
  int64_t stamp = 0;  // grows with the time at which the source was read
  std::vector<OffsetUpdate> offsets = {};
  bool may_rewind = false;
  bool may_delete = false;
};

enum class CopyOutcome : uint8_t {
  kCopied,
  kRewindHeld,    // An offset stays ahead of the source's. The others were copied.
  kDeletionHeld,  // An offset stays that the source lacks. The others were copied.
  // These change nothing.
  kMoved,
  kStale,  // A copy with a later stamp is stored.
  kNoRoom,
};

// One row of the internal table. A row without a value is a deletion.
struct GroupRow {
  std::string group;
  std::optional<model::TableBucket> bucket;  // set in the row of an offset
  std::optional<Membership> membership;
  std::optional<CommittedOffset> offset;
  std::optional<model::WriterId> producer = std::nullopt;  // set in the row of a transaction
  std::optional<GroupTransaction> transaction = std::nullopt;
  bool is_of_consumers = false;  // set in the row of the members that use the consumer protocol
  std::optional<ConsumerMembership> consumers = std::nullopt;
  std::optional<model::TableId> marked = std::nullopt;  // set in the row of a mark
  std::optional<CopyMark> mark = std::nullopt;

  bool has_value() const { return membership || offset || transaction || consumers || mark; }
  friend bool operator==(const GroupRow&, const GroupRow&) = default;
};

}  // namespace strom::kafka

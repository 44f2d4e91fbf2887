// The stored values of a group that uses the consumer protocol of KIP-848. Any thread.
// Format: docs/formats/consumer-groups.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "model/table_bucket.h"

namespace strom::kafka {

// The generation of a classic group, and the epoch of a consumer group or of its member.
using Generation = StrongCounter<struct GenerationTag, int32_t>;
inline constexpr Generation kNoGeneration{-1};
inline constexpr Generation kJoiningEpoch{0};
inline constexpr Generation kLeavingEpoch{-1};
// A static member has left, and keeps its partitions until it returns or its session expires.
inline constexpr Generation kAwayEpoch{-2};

struct ConsumerPartition {
  model::TableId table;
  int32_t index = 0;

  model::TableBucket bucket() const { return {table, std::nullopt, model::BucketId(index)}; }
  friend auto operator<=>(const ConsumerPartition&, const ConsumerPartition&) = default;
};
// Sorted, without duplicates.
using ConsumerPartitions = std::vector<ConsumerPartition>;

std::map<model::TableId, std::vector<int32_t>> partitions_by_table(const ConsumerPartitions& partitions);

// A partition that no other member may get.
struct HeldPartition {
  ConsumerPartition partition;
  Generation since;         // the member's epoch when it got the partition
  bool is_revoked = false;  // the member has been told to release it

  friend bool operator==(const HeldPartition&, const HeldPartition&) = default;
};

// A regular expression, and whose permissions decide which topics it may match.
struct ConsumerPattern {
  std::string text = {};  // empty if there is none
  std::string viewer = {};

  friend auto operator<=>(const ConsumerPattern&, const ConsumerPattern&) = default;
};

struct PatternMatches {
  ConsumerPattern pattern = {};
  std::vector<std::string> topics = {};  // sorted, without duplicates

  friend bool operator==(const PatternMatches&, const PatternMatches&) = default;
};

enum class Assignor : uint8_t { kUniform, kRange };

struct ConsumerMember {
  std::string id = {};
  std::optional<std::string> instance_id = std::nullopt;  // of a static member
  std::optional<std::string> rack = std::nullopt;
  std::string client_id = {};
  std::string client_host = {};
  Millis rebalance_timeout{0};
  std::optional<Assignor> assignor = std::nullopt;
  std::vector<std::string> topics = {};  // sorted, without duplicates
  ConsumerPattern pattern = {};
  Generation epoch = kJoiningEpoch;
  Generation previous_epoch = kJoiningEpoch;  // which it still has if a response was lost
  std::vector<HeldPartition> held = {};       // sorted by partition
  ConsumerPartitions target = {};

  // Returns the held partitions that are not revoked.
  ConsumerPartitions assigned() const;
  friend bool operator==(const ConsumerMember&, const ConsumerMember&) = default;
};

struct SubscribedTopic {
  std::string name = {};
  model::TableId table = {};
  int32_t partitions = 0;
  bool is_table = false;  // It is an ordinary table. That follows from its ID, and is not stored.

  friend bool operator==(const SubscribedTopic& left, const SubscribedTopic& right) {
    return left.name == right.name && left.table == right.table && left.partitions == right.partitions;
  }
};

// Everything that a new coordinator needs to continue a group without a rebalance.
struct ConsumerMembership {
  Generation epoch{0};             // grows when members, subscriptions or topics change
  Generation assignment_epoch{0};  // the epoch for which the targets were computed
  std::vector<ConsumerMember> members = {};
  std::vector<PatternMatches> patterns = {};
  std::vector<SubscribedTopic> topics = {};        // those that exist
  model::Timestamp emptied = model::kNoTimestamp;  // when the last member left

  friend bool operator==(const ConsumerMembership&, const ConsumerMembership&) = default;
};

}  // namespace strom::kafka

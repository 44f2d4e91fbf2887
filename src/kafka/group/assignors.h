// The assignors of consumer groups, which decide the partitions that each member should have.
// Pure; any thread.
#pragma once

#include <span>

#include "kafka/group/consumer_values.h"

namespace strom::kafka {

std::string_view to_string(Assignor assignor);
std::optional<Assignor> parse_assignor(std::string_view name);

struct AssignedMember {
  std::vector<model::TableId> topics;  // its subscription; sorted, without duplicates
  ConsumerPartitions partitions;       // no two members have the same one
};

// Replaces the partitions of `members`, so that each partition of a subscribed topic has one subscriber.
// `topics` has every subscribed topic once.
//
// kUniform moves a partition only to a member that has at least two fewer, and until no such move is left.
// Members with one subscription thus differ by at most one partition, after the fewest possible moves.
// kRange gives the subscribers of each topic consecutive ranges in their order, so topics of one size with
// the same subscribers are partitioned alike.
void assign_partitions(Assignor assignor, std::span<const SubscribedTopic> topics,
                       std::span<AssignedMember> members);

}  // namespace strom::kafka

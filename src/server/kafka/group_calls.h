// What the handlers of Kafka's group requests share. Used on the shard of the connection.
#pragma once

#include "server/groups/coordinate.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

// A request about several groups serves this many at a time, so that they share writes.
inline constexpr size_t kGroupsAtOnce = 256;

// Authorizes the request on the group, and checks that this server is its coordinator. Errors:
// GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
Result<GroupCall> group_call(const KafkaCall& call, const std::string& group, GroupConsistency consistency);
// The same for a request that waits for other members. The group's timeouts or a disconnect end that wait.
Result<GroupCall> rebalance_call(const KafkaCall& call, const std::string& group);
// As GroupShard::admit_group_id(), but INVALID_GROUP_ID during a rolling upgrade.
async::Task<Status> admit_group_id(GroupCall call, const std::string& group);

// Returns an embedded Kafka code as it is. Any other failure makes the client look for the coordinator again.
kafka::Code group_code(const Error& error);
// The same for the outcome of an operation that returns a code of its own.
inline kafka::Code group_code(const Result<kafka::Code>& outcome) {
  return outcome.ok() ? *outcome : group_code(outcome.error());
}

// Returns `groups` without repetitions, which would multiply the size of a response.
std::vector<std::string> distinct_groups(std::vector<std::string> groups);

}  // namespace strom::server

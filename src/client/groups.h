// Consumer groups: their members, committed offsets and lag. Kafka consumers and `strom scan --group` use the
// same groups. Each call retries until its deadline. Lives on: the connection's loop.
// Usage: docs/reference/consumer-groups.md. Fluss has no counterpart: its servers return kUnsupportedVersion.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

// For each bucket, the offset of the next record to read.
using BucketPositions = std::map<model::TableBucket, model::Offset>;

struct GroupOffset {
  model::TableBucket bucket;
  std::optional<std::string> partition;  // its name
  model::Offset offset;
  model::Timestamp committed;
  // These are absent while the bucket's leader is unavailable. The lag counts no expired records.
  std::optional<model::Offset> log_start;
  std::optional<model::Offset> log_end;
  std::optional<int64_t> lag;
  std::optional<std::string> member;  // the ID of the member to which the bucket is assigned
};

struct GroupTable {
  model::TablePath path;
  std::string topic;  // the name under which Kafka clients read the table
  // These cover the buckets with a committed offset, and are absent while the leader of one is unavailable.
  std::optional<int64_t> lag;
  std::optional<int32_t> out_of_range;  // buckets whose offset has expired or is past the log's end
  std::vector<GroupOffset> offsets;
  // Set if a mirror has copied the offsets: whether the group has since used them, which ends the copying.
  std::optional<bool> moved = std::nullopt;
};

struct GroupMemberInfo {
  std::string id;
  std::optional<std::string> instance_id;  // of a static member
  std::string client_id;
  std::string host;
  std::map<std::string, std::vector<int32_t>>
      assignment;  // partitions by topic; empty unless it is a consumer
};

struct GroupInfo {
  std::string id;
  std::string state;  // Empty, PreparingRebalance, CompletingRebalance, Assigning, Reconciling or Stable
  std::string protocol_type;  // such as "consumer" or "connect"; empty if the group has never had a member
  model::ServerId coordinator;
  int32_t member_count = 0;
  model::Timestamp last_commit = model::kNoTimestamp;
  std::vector<GroupTable> tables;  // only those that the user may describe
  // Only describe_group() sets the following, and GroupTable::offsets.
  std::string protocol;
  int32_t generation = 0;
  std::vector<GroupMemberInfo> members;
  // Both calls set these. In the consumer protocol, `protocol` is the assignor and `generation` the epoch.
  std::string group_protocol = "classic";  // or "consumer", as in Kafka's setting group.protocol
  int32_t open_transactions = 0;           // whose offsets are pending

  // Returns the lag of all tables, or nothing if that of one is unknown.
  std::optional<int64_t> lag() const;
};

// Returns the groups that the user may describe, sorted by ID. Fails if any coordinator is unavailable.
async::Task<Result<std::vector<GroupInfo>>> list_groups(Connection& connection, async::Deadline deadline);
// Returns nothing if the group does not exist. kInvalidConfig for an invalid ID, in all these calls.
async::Task<Result<std::optional<GroupInfo>>> describe_group(Connection& connection, std::string group,
                                                             async::Deadline deadline);

// Returns every acknowledged commit of the group in one table; none if the group does not exist.
async::Task<Result<BucketPositions>> committed_offsets(Connection& connection, std::string group,
                                                       model::TableId table, async::Deadline deadline);

struct OffsetCommit {
  std::string group;
  BucketPositions offsets;  // at most 100,000, of one table
  // If set, the commit succeeds only if each of its buckets still has the offset given here, or none if it is
  // missing here. This detects a second reader, and keeps a delayed retry from undoing a later commit.
  std::optional<BucketPositions> expected = std::nullopt;
};
// Stores the offsets on all in-sync replicas, and creates the group if necessary. kInvalidConfig while the
// group has members. kInvalidUpdateVersion if an offset is not the expected one.
async::Task<Status> commit_offsets(Connection& connection, OffsetCommit commit, async::Deadline deadline);

// Deletes a group, or only its offsets in `table`. Returns false if the group did not exist, which may be the
// work of a retried attempt. kInvalidConfig while the group has members.
async::Task<Result<bool>> delete_group(Connection& connection, std::string group,
                                       std::optional<model::TableId> table, async::Deadline deadline);

struct GroupDeletion {
  bool found = false;
  // The number of offsets that the last attempt deleted in the table. An older server does not report it.
  std::optional<int32_t> offsets = std::nullopt;
};
// The same as delete_group() with a table.
async::Task<Result<GroupDeletion>> delete_group_offsets(Connection& connection, std::string group,
                                                        model::TableId table, async::Deadline deadline);

}  // namespace strom::client

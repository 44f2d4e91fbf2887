#include "server/groups/group_report.h"

#include "async/join.h"
#include "base/display_text.h"
#include "kafka/group/assignors.h"
#include "kafka/group/consumer_protocol.h"
#include "rpc/proto/table_offsets.pb.h"
#include "rpc/typed.h"
#include "server/access/guard.h"
#include "server/convert/names.h"
#include "server/groups/coordinate.h"

namespace strom::server {

using async::Task;

namespace {

// The HTTP API gives up an attempt after 2 s, and must get a partial result while a leader hangs.
constexpr async::Duration kLogRangeTimeout = std::chrono::milliseconds(1500);
constexpr int kLogRangesPerRequest = 10'000;
constexpr size_t kLogRangeRequestsAtOnce = 16;

struct CommittedLog {
  model::Offset start;
  model::Offset end;  // the last stable offset
  model::Offset high_watermark;
};
using CommittedLogs = std::map<model::TableBucket, std::optional<CommittedLog>>;
using LogRangeRequests = std::map<model::ServerId, std::vector<proto::ListTableOffsetsRequest>>;

// Also enters the remaining buckets into `logs`.
void name_group_tables(const MetadataCache& metadata, proto::PbGroup& group, CommittedLogs& logs) {
  for (proto::PbGroupTable& table : *group.mutable_tables()) {
    const model::TableId id(table.table_id());
    erase_entries(*table.mutable_offsets(), [&](const proto::PbGroupOffset& offset) {
      return offset.offset() < 0 || !metadata.knows(table_bucket(id, offset));
    });
    if (table.offsets().empty()) continue;
    const model::TableInfo& info = *metadata.find(id)->info;
    write(info.path, *table.mutable_path());
    table.set_topic(info.is_topic() ? info.options.topic.name : info.path.to_string());
    for (proto::PbGroupOffset& offset : *table.mutable_offsets()) {
      const model::TableBucket bucket = table_bucket(id, offset);
      if (bucket.partition) offset.set_partition_name(metadata.find_partition(*bucket.partition)->second);
      logs.try_emplace(bucket);
    }
  }
  erase_entries(*group.mutable_tables(), [](const auto& table) { return table.offsets().empty(); });
}

// The metadata knows all buckets of `logs`.
LogRangeRequests log_range_requests(const MetadataCache& metadata, const CommittedLogs& logs) {
  LogRangeRequests by_leader;
  for (const auto& [bucket, log] : logs) {
    const MetadataCache::Table& table = *metadata.find(bucket.table);
    const MetadataCache::Partition* partition =
        bucket.partition ? &table.partitions.at(metadata.find_partition(*bucket.partition)->second) : nullptr;
    const auto leader = (partition != nullptr ? partition->buckets : table.buckets).at(bucket.bucket).leader;
    if (!leader) continue;
    auto& requests = by_leader[*leader];
    if (requests.empty() || requests.back().table_id() != bucket.table.value ||
        requests.back().buckets_size() == kLogRangesPerRequest) {
      requests.emplace_back().set_table_id(bucket.table.value);
    }
    proto::PbRoutedBucket& asked = *requests.back().add_buckets();
    rpc::set_bucket(asked, bucket);
    asked.set_routing_bucket_count(partition != nullptr && partition->bucket_count > 0
                                       ? partition->bucket_count
                                       : table.info->bucket_count);
  }
  return by_leader;
}

Task<Status> read_log_ranges(GroupShard& shard, model::ServerId leader,
                             proto::ListTableOffsetsRequest request, CommittedLogs& logs,
                             async::Deadline deadline) {
  if (deadline.passed(shard.services.loop()) || deadline.stopped()) co_return Status();
  const model::TableId id(request.table_id());
  const auto response = STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kListTableOffsets>(
      shard.channel_to(leader), std::move(request), deadline));
  const MetadataCache::Table* table = shard.services.metadata().find(id);
  for (const proto::PbBucketOffsetRange& range : response.buckets()) {
    const model::TableBucket bucket = table_bucket(id, range);
    CommittedLog log{model::Offset(range.start_offset()), model::Offset(range.high_watermark()),
                     model::Offset(std::max(range.high_watermark(), range.unstable_end()))};
    if (table != nullptr)
      log.start = std::max(log.start, table->info->options.topic.start_offset(bucket.bucket));
    logs[bucket] = log;
  }
  co_return Status();
}

void add_table_lag(const CommittedLogs& logs, proto::PbGroupTable& table) {
  int64_t lag = 0;
  int32_t out_of_range = 0;
  uint64_t sum = 0;  // A client may commit any number.
  bool is_complete = true;
  for (proto::PbGroupOffset& offset : *table.mutable_offsets()) {
    sum += static_cast<uint64_t>(offset.offset());
    const auto& log = logs.at(table_bucket(model::TableId(table.table_id()), offset));
    is_complete = is_complete && log.has_value();
    if (!log) continue;
    const model::Offset committed(offset.offset());
    offset.set_log_start(log->start.value);
    offset.set_log_end(log->end.value);
    offset.set_lag(std::max<int64_t>(0, log->end - std::max(committed, log->start)));
    lag += offset.lag();
    out_of_range += committed < log->start || committed > log->high_watermark;
  }
  table.set_offset_sum(static_cast<int64_t>(sum));
  if (!is_complete) return;
  table.set_lag(lag);
  table.set_out_of_range(out_of_range);
}

template <class Member>
proto::PbGroupMember& report_group_member(const Member& member, proto::PbGroup& group) {
  proto::PbGroupMember& reported = *group.add_members();
  reported.set_member_id(member.id);
  if (member.instance_id) reported.set_instance_id(*member.instance_id);
  reported.set_client_id(member.client_id);
  reported.set_client_host(member.client_host);
  return reported;
}

void report_assigned_topic(std::string_view name, const std::vector<int32_t>& partitions,
                           proto::PbGroupMember& member) {
  proto::PbAssignedTopic& assigned = *member.add_assignment();
  assigned.set_topic(excerpt(name, kafka::kMaxGroupNameBytes));
  assigned.mutable_partitions()->Add(partitions.begin(), partitions.end());
}

void report_classic_members(const kafka::Membership& membership, proto::PbGroup& group) {
  group.set_protocol(membership.protocol);
  group.set_generation(membership.generation.value);
  for (const kafka::GroupMember& member : membership.members) {
    proto::PbGroupMember& reported = report_group_member(member, group);
    if (membership.protocol_type != kafka::kConsumerProtocolType) continue;
    const auto topics = kafka::assigned_topics(member.assignment);
    for (const kafka::AssignedTopic& topic : topics.value_or(std::vector<kafka::AssignedTopic>()))
      report_assigned_topic(topic.name, topic.partitions, reported);
  }
}

void report_consumer_members(const kafka::ConsumerGroup& consumers, proto::PbGroup& group) {
  const kafka::ConsumerMembership membership = consumers.membership();
  group.set_protocol(std::string(to_string(consumers.assignor())));
  group.set_generation(membership.epoch.value);
  std::map<model::TableId, std::string_view> names;
  for (const kafka::SubscribedTopic& topic : membership.topics) names.emplace(topic.table, topic.name);
  for (const kafka::ConsumerMember& member : membership.members) {
    proto::PbGroupMember& reported = report_group_member(member, group);
    for (const auto& [table, partitions] : kafka::partitions_by_table(member.assigned())) {
      if (names.contains(table)) report_assigned_topic(names.at(table), partitions, reported);
    }
  }
}

}  // namespace

proto::PbGroup report_offsets(const kafka::GroupSet& groups, const std::string& id,
                              model::ServerId coordinator) {
  const kafka::GroupSet::Entry& entry = *groups.find(id);
  proto::PbGroup group;
  group.set_group_id(id);
  group.set_state(std::string(to_string(entry.state())));
  group.set_protocol_type(entry.protocol_type());
  group.set_group_protocol(std::string(entry.type()));
  group.set_open_transactions(static_cast<int32_t>(groups.pending().open_count(id)));
  group.set_coordinator_id(coordinator.value);
  group.set_member_count(static_cast<int32_t>(entry.size()));
  if (entry.last_commit != model::kNoTimestamp) group.set_last_commit_ms(entry.last_commit.value);
  for (const auto& [bucket, committed] : entry.offsets) {
    auto& table = rpc::table_entry(*group.mutable_tables(), bucket.table);
    proto::PbGroupOffset& offset = *table.add_offsets();
    rpc::set_bucket(offset, bucket);
    offset.set_offset(committed.offset.value);
    offset.set_commit_time_ms(committed.committed.value);
  }
  for (proto::PbGroupTable& table : *group.mutable_tables()) {
    if (const auto mark = entry.marks.find(model::TableId(table.table_id())); mark != entry.marks.end())
      table.set_moved(mark->second.is_moved);
  }
  return group;
}

void report_members(const kafka::GroupSet::Entry& entry, proto::PbGroup& group) {
  if (entry.consumers) return report_consumer_members(*entry.consumers, group);
  report_classic_members(entry.group.membership(), group);
}

// The ends are read after the offsets, so an offset past its end is a fault and not a race.
Task<void> add_lag(GroupShard& shard, std::span<proto::PbGroup> groups, async::Deadline deadline) {
  async::EventLoop& loop = shard.services.loop();
  deadline = deadline.earlier(loop.now() + kLogRangeTimeout);
  CommittedLogs logs;
  for (proto::PbGroup& group : groups) name_group_tables(shard.services.metadata(), group, logs);
  // Each leader has a queue of its own, so that one that hangs delays no other.
  std::vector<Task<std::vector<Status>>> leaders;
  for (auto& [server, requests] : log_range_requests(shard.services.metadata(), logs)) {
    const auto read = [&shard, leader = server, &logs, deadline](proto::ListTableOffsetsRequest request) {
      return read_log_ranges(shard, leader, std::move(request), logs, deadline);
    };
    leaders.push_back(async::for_each(loop, std::move(requests), kLogRangeRequestsAtOnce, read));
  }
  co_await async::when_all(loop, std::move(leaders));
  for (proto::PbGroup& group : groups) {
    for (proto::PbGroupTable& table : *group.mutable_tables()) add_table_lag(logs, table);
  }
}

Task<Result<std::vector<proto::PbGroup>>> summarize_groups(GroupShard& shard, model::TableBucket bucket,
                                                           size_t limit, async::Deadline deadline) {
  auto report = [limit, server = shard.services.facts().server](kafka::GroupSet& set, kafka::GroupTime) {
    std::vector<proto::PbGroup> groups;
    for (auto entry = set.entries().begin(); entry != set.entries().end() && groups.size() < limit; ++entry)
      groups.push_back(report_offsets(set, entry->first, server));
    return groups;
  };
  auto groups = STROM_CO_TRY(
      co_await on_groups({shard.services, bucket, GroupConsistency::kImmediate, deadline}, report));
  co_await add_lag(shard, groups, deadline);
  for (proto::PbGroup& group : groups) {
    for (proto::PbGroupTable& table : *group.mutable_tables())
      table.mutable_offsets()->DeleteSubrange(0, table.offsets_size());  // Clearing would keep their memory.
  }
  co_return groups;
}

}  // namespace strom::server

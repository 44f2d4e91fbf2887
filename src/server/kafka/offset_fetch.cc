// OffsetFetch: a group's committed offsets. It also needs DESCRIBE on each topic. A consumer that is told
// of no offset resets its position, so every doubt becomes a retriable error.
#include "async/join.h"
#include "kafka/group/offset_messages.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"

namespace strom::server {

using async::Task;
using kafka::Code;

namespace {

using FetchedGroup = kafka::OffsetFetchResponse::Group;

// An unknown table with a commit this recent may be one that this server has not been told of yet.
constexpr Millis kNewTableDelay = std::chrono::seconds(30);

struct StoredOffsets {
  std::map<model::TableBucket, kafka::CommittedOffset> wanted;
  std::set<model::TableId> recent_tables;
  std::set<model::TableBucket> unstable;  // with pending offsets, if the client waits for those
  Code error = Code::kNone;
};

// Reads the offsets of these partitions in all tables, or else all offsets. Topics are resolved afterwards,
// at the same moment at which the tables are checked.
StoredOffsets read_stored_offsets(const kafka::GroupSet::Entry* entry,
                                  const std::optional<std::set<int32_t>>& partitions, model::Timestamp now) {
  StoredOffsets stored;
  if (entry == nullptr) return stored;
  for (const auto& [bucket, offset] : entry->offsets) {
    if (!partitions || partitions->contains(bucket.bucket.value)) stored.wanted.emplace(bucket, offset);
    if (Millis(std::abs(now - offset.committed)) < kNewTableDelay) stored.recent_tables.insert(bucket.table);
  }
  return stored;
}

kafka::OffsetFetchResponse::Partition fetched_offset(const StoredOffsets& stored,
                                                     const model::TableBucket& bucket) {
  const int32_t index = bucket.bucket.value;
  if (stored.unstable.contains(bucket)) return {.index = index, .error = Code::kUnstableOffsetCommit};
  const auto found = stored.wanted.find(bucket);
  if (found == stored.wanted.end()) return {.index = index};
  return {index, found->second.offset.value, found->second.leader_epoch.value, found->second.metadata};
}

Status check_tables_are_known(const MetadataCache& metadata, const StoredOffsets& stored) {
  for (const model::TableId table : stored.recent_tables) {
    if (metadata.find(table) == nullptr && metadata.find_dropped(table) == nullptr)
      return kafka::error(Code::kCoordinatorLoadInProgress, "table ID {} is not known yet", table);
  }
  return {};
}

void add_all_offsets(const KafkaCall& call, const StoredOffsets& stored, FetchedGroup& fetched) {
  std::optional<model::TableId> table;
  bool is_visible = false;
  for (const auto& [bucket, offset] : stored.wanted) {
    if (std::exchange(table, bucket.table) != bucket.table) {
      const std::optional<Topic> topic = call.shard.topics.resolve(bucket.table);
      is_visible = topic && call.allows(auth::Operation::kDescribe, *topic);
      if (is_visible) fetched.topics.push_back({topic->name});
    }
    if (is_visible) fetched.topics.back().partitions.push_back(fetched_offset(stored, bucket));
  }
}

// As in Kafka, a topic or partition that does not exist has no offset and no error.
void add_asked_offsets(const KafkaCall& call, const kafka::OffsetFetchRequest::Topic& asked,
                       const StoredOffsets& stored, FetchedGroup& fetched) {
  const Result<Topic> topic = call.topic(asked.name, auth::Operation::kDescribe);
  const bool is_denied = topic.code() == kafka::embed(Code::kTopicAuthorizationFailed);
  auto& partitions = fetched.topics.emplace_back(kafka::OffsetFetchResponse::Topic{asked.name}).partitions;
  for (const int32_t index : asked.partitions) {
    partitions.push_back(
        {.index = index, .error = is_denied ? Code::kTopicAuthorizationFailed : Code::kNone});
    if (topic.ok())
      partitions.back() =
          fetched_offset(stored, {topic->table->table_id, std::nullopt, model::BucketId(index)});
  }
}

// Removes repeated partitions, each of which would repeat its offset's metadata. Returns their numbers.
std::optional<std::set<int32_t>> distinct_partitions(kafka::OffsetFetchRequest::Group& asked) {
  if (!asked.topics) return std::nullopt;
  std::map<std::string_view, std::set<int32_t>> by_topic;
  std::set<int32_t> all;
  for (kafka::OffsetFetchRequest::Topic& topic : *asked.topics) {
    std::set<int32_t>& seen = by_topic[topic.name];
    std::erase_if(topic.partitions, [&seen](int32_t index) { return !seen.insert(index).second; });
    all.insert(topic.partitions.begin(), topic.partitions.end());
  }
  return all;
}

Task<Status> fetch_stored_offsets(const KafkaCall& call, kafka::OffsetFetchRequest::Group& asked,
                                  bool require_stable, FetchedGroup& fetched) {
  const GroupCall target = STROM_CO_TRY(group_call(call, asked.id, GroupConsistency::kConfirmed));
  const kafka::MemberClaim claim{asked.member.value_or(""), std::nullopt,
                                 kafka::Generation(asked.member_epoch)};
  auto read = [id = asked.id, partitions = distinct_partitions(asked), claim, require_stable](
                  kafka::GroupSet& groups, kafka::GroupTime now) {
    const kafka::GroupSet::Entry* entry = groups.find(id);
    StoredOffsets stored = read_stored_offsets(entry, partitions, now.wall);
    if (entry != nullptr && entry->consumers) stored.error = entry->consumers->admit_fetch(claim);
    if (require_stable) stored.unstable = groups.pending().buckets(id);
    return stored;
  };
  const StoredOffsets stored = STROM_CO_TRY(co_await on_groups(target, std::move(read)));
  if (stored.error != Code::kNone) co_return kafka::error(stored.error, "not a current member");
  STROM_CO_TRY(check_tables_are_known(call.services().metadata(), stored));
  if (!asked.topics) {
    add_all_offsets(call, stored, fetched);
    co_return Status();
  }
  for (const auto& topic : *asked.topics) add_asked_offsets(call, topic, stored, fetched);
  co_return Status();
}

Task<FetchedGroup> fetch_group_offsets(const KafkaCall& call, kafka::OffsetFetchRequest::Group asked,
                                       bool require_stable) {
  FetchedGroup fetched{asked.id};
  const Status outcome = co_await fetch_stored_offsets(call, asked, require_stable, fetched);
  if (outcome.ok()) co_return fetched;
  fetched.error = group_code(outcome.error());
  if (call.header.version >= 2 || !asked.topics) co_return fetched;
  // Version 1 has errors only per partition.
  for (const auto& topic : *asked.topics) {
    fetched.topics.push_back({topic.name});
    for (const int32_t index : topic.partitions)
      fetched.topics.back().partitions.push_back({.index = index, .error = fetched.error});
  }
  co_return fetched;
}

Task<Result<kafka::OffsetFetchResponse>> handle_offset_fetch(KafkaCall call,
                                                             kafka::OffsetFetchRequest request) {
  std::set<std::string> seen;
  std::erase_if(request.groups, [&seen](const auto& group) { return !seen.insert(group.id).second; });
  const auto fetch = [&call,
                      require_stable = request.require_stable](kafka::OffsetFetchRequest::Group group) {
    return fetch_group_offsets(call, std::move(group), require_stable);
  };
  auto groups =
      co_await async::for_each(call.services().loop(), std::move(request.groups), kGroupsAtOnce, fetch);
  co_return kafka::OffsetFetchResponse{.groups = std::move(groups)};
}

}  // namespace

void serve_kafka_offset_fetch(KafkaShard& shard) {
  shard.dispatcher.on<kafka::OffsetFetchRequest>(handle_offset_fetch);
}

}  // namespace strom::server

#include "ingest/topic_mirror/groups_source.h"

#include <algorithm>
#include <span>

#include <librdkafka/rdkafka.h>

#include "base/display_text.h"
#include "ingest/topic/kafka_client.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr int kGroupRequestMs = 10'000;
// The library reports its own timeout before this one.
constexpr int kGroupResultMs = 2 * kGroupRequestMs;

topic::KafkaHandle<rd_kafka_AdminOptions_t> group_request_options(rd_kafka_t* client,
                                                                  rd_kafka_admin_op_t operation) {
  topic::KafkaHandle<rd_kafka_AdminOptions_t> options(rd_kafka_AdminOptions_new(client, operation),
                                                      rd_kafka_AdminOptions_destroy);
  rd_kafka_AdminOptions_set_request_timeout(options.get(), kGroupRequestMs, nullptr, 0);
  return options;
}

topic::KafkaHandle<rd_kafka_event_t> next_group_result(rd_kafka_queue_t* queue) {
  return {rd_kafka_queue_poll(queue, kGroupResultMs), rd_kafka_event_destroy};
}

ListedGroup listed_consumer_group(const rd_kafka_ConsumerGroupListing_t* listing) {
  const rd_kafka_consumer_group_state_t state = rd_kafka_ConsumerGroupListing_state(listing);
  std::string_view type = group_type::kClassic;
  if (rd_kafka_ConsumerGroupListing_is_simple_consumer_group(listing) != 0) type = group_type::kOffsetsOnly;
  if (rd_kafka_ConsumerGroupListing_type(listing) == RD_KAFKA_CONSUMER_GROUP_TYPE_CONSUMER)
    type = group_type::kConsumer;
  // The library knows neither of the states that only the consumer protocol has, both of which have members.
  const bool is_idle = state == RD_KAFKA_CONSUMER_GROUP_STATE_EMPTY ||
                       state == RD_KAFKA_CONSUMER_GROUP_STATE_DEAD ||
                       (state == RD_KAFKA_CONSUMER_GROUP_STATE_UNKNOWN && type != group_type::kConsumer);
  return {rd_kafka_ConsumerGroupListing_group_id(listing), std::string(type), !is_idle};
}

Result<GroupReading> group_reading_of(rd_kafka_event_t* event, topic::KafkaClient& client) {
  const rd_kafka_resp_err_t code = rd_kafka_event_error(event);
  if (code == RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND) return GroupReading();
  if (code == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED)
    return make_error(ErrorCode::kAuthorization, "the login may not describe it in the source");
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return client.failure(code);
  size_t count = 0;
  const rd_kafka_group_result_t** groups = rd_kafka_ListConsumerGroupOffsets_result_groups(
      rd_kafka_event_ListConsumerGroupOffsets_result(event), &count);
  const rd_kafka_topic_partition_list_t* list =
      count == 1 ? rd_kafka_group_result_partitions(*groups) : nullptr;
  if (list == nullptr) return client.failure(RD_KAFKA_RESP_ERR__BAD_MSG);
  GroupReading reading;
  for (const rd_kafka_topic_partition_t& one : std::span(list->elems, list->cnt)) {
    if (one.err == RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT) {
      reading.unstable.emplace(one.topic, one.partition);
    } else if (one.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      return client.failure(one.err);
    } else if (one.offset >= 0 && one.partition >= 0) {
      client::CopiedOffset& copied = reading.topics[one.topic][one.partition];
      copied.offset = one.offset;
      if (one.metadata != nullptr)
        copied.metadata.assign(static_cast<const char*>(one.metadata), one.metadata_size);
    }
  }
  return reading;
}

void add_unstable_offsets(const GroupReading& committed, GroupReading& reading) {
  for (const auto& [name, partition] : reading.unstable) {
    const auto offsets = committed.topics.find(name);
    if (offsets != committed.topics.end() && offsets->second.contains(partition))
      reading.topics[name][partition] = offsets->second.at(partition);
  }
}

}  // namespace

GroupSource::GroupSource(topic::KafkaProperties properties) : properties_(std::move(properties)) {
  properties_["isolation.level"] = "read_uncommitted";
  properties_["enable.auto.commit"] = "false";
}

GroupSource::~GroupSource() = default;

Status GroupSource::connect() {
  if (client_ == nullptr) client_ = STROM_TRY(topic::KafkaClient::open(properties_));
  Status learned = client_->learn_brokers();
  if (!learned.ok()) client_.reset();  // Only a new client returns to the bootstrap servers.
  return learned;
}

// This older call is the only one that returns the groups of Kafka Streams' own protocol.
Result<std::vector<ListedGroup>> GroupSource::list_all_types() {
  const rd_kafka_group_list* list = nullptr;
  const rd_kafka_resp_err_t code = rd_kafka_list_groups(client_->handle(), nullptr, &list, kGroupRequestMs);
  const topic::KafkaHandle<const rd_kafka_group_list> owner(list, rd_kafka_group_list_destroy);
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) return client_->failure(code);
  std::vector<ListedGroup> groups;
  for (const rd_kafka_group_info& group : std::span(list->groups, list->group_cnt)) {
    const std::string_view type = group.protocol_type;
    groups.push_back({group.group, type.empty() ? std::string(group_type::kStreamsOrShare) : excerpt(type)});
  }
  return groups;
}

Status GroupSource::list_consumers(std::vector<ListedGroup>& groups) {
  rd_kafka_t* handle = client_->handle();
  const topic::KafkaHandle<rd_kafka_queue_t> queue(rd_kafka_queue_new(handle), rd_kafka_queue_destroy);
  rd_kafka_ListConsumerGroups(
      handle, group_request_options(handle, RD_KAFKA_ADMIN_OP_LISTCONSUMERGROUPS).get(), queue.get());
  const auto event = next_group_result(queue.get());
  if (event == nullptr) return client_->failure(RD_KAFKA_RESP_ERR__TIMED_OUT);
  if (const int code = rd_kafka_event_error(event.get())) return client_->failure(code);
  const rd_kafka_ListConsumerGroups_result_t* result = rd_kafka_event_ListConsumerGroups_result(event.get());
  size_t count = 0;
  const rd_kafka_ConsumerGroupListing_t** listed = rd_kafka_ListConsumerGroups_result_valid(result, &count);
  for (const rd_kafka_ConsumerGroupListing_t* listing : std::span(listed, count))
    groups.push_back(listed_consumer_group(listing));
  const rd_kafka_error_t** errors = rd_kafka_ListConsumerGroups_result_errors(result, &count);
  if (count == 0) return {};
  const rd_kafka_resp_err_t code = rd_kafka_error_code(*errors);
  if (code != RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED) return client_->failure(code);
  return make_error(ErrorCode::kAuthorization, "the login may not list them");
}

GroupListing GroupSource::list(bool thorough) {
  if (Status connected = connect(); !connected.ok()) return {.failure = connected.error()};
  GroupListing listing;
  Result<std::vector<ListedGroup>> others = thorough ? list_all_types() : other_groups_;
  if (!others.ok()) listing.failure = others.error();
  if (Status listed = list_consumers(listing.groups); !listed.ok()) listing.failure = listed.error();
  std::ranges::sort(listing.groups, {}, &ListedGroup::id);
  if (listing.failure) {
    client_.reset();  // It may know brokers that are gone.
  } else {
    other_groups_ = *std::move(others);
  }
  std::erase_if(other_groups_, [&listing](const ListedGroup& group) {
    return std::ranges::binary_search(listing.groups, group.id, {}, &ListedGroup::id);
  });
  listing.groups.insert(listing.groups.end(), other_groups_.begin(), other_groups_.end());
  std::ranges::sort(listing.groups, {}, &ListedGroup::id);
  // Two brokers may list a group while it moves between them.
  const auto repeated = std::ranges::unique(listing.groups, {}, &ListedGroup::id);
  listing.groups.erase(repeated.begin(), repeated.end());
  return listing;
}

// The library takes one group per request, so all requests are sent before the first response is read.
std::vector<Result<GroupReading>> GroupSource::fetch(const std::vector<std::string>& groups, bool stable) {
  rd_kafka_t* handle = offsets_client_->handle();
  const topic::KafkaHandle<rd_kafka_queue_t> queue(rd_kafka_queue_new(handle), rd_kafka_queue_destroy);
  const auto options = group_request_options(handle, RD_KAFKA_ADMIN_OP_LISTCONSUMERGROUPOFFSETS);
  if (rd_kafka_error_t* refused =
          rd_kafka_AdminOptions_set_require_stable_offsets(options.get(), stable ? 1 : 0))
    rd_kafka_error_destroy(refused);
  std::vector<Result<GroupReading>> results(
      groups.size(), Result<GroupReading>(make_error(ErrorCode::kNetwork, "a request to Kafka timed out")));
  for (size_t i = 0; i < groups.size(); ++i) {
    rd_kafka_AdminOptions_set_opaque(options.get(), &results[i]);
    rd_kafka_ListConsumerGroupOffsets_t* request =
        rd_kafka_ListConsumerGroupOffsets_new(groups[i].c_str(), nullptr);
    rd_kafka_ListConsumerGroupOffsets(handle, &request, 1, options.get(), queue.get());
    rd_kafka_ListConsumerGroupOffsets_destroy(request);
  }
  for (size_t left = groups.size(); left > 0; --left) {
    const auto event = next_group_result(queue.get());
    if (event == nullptr) break;
    *static_cast<Result<GroupReading>*>(rd_kafka_event_opaque(event.get())) =
        group_reading_of(event.get(), *offsets_client_);
  }
  rd_kafka_poll(handle, 0);  // Connection errors would pile up.
  return results;
}

std::vector<Result<GroupReading>> GroupSource::read(const std::vector<std::string>& groups) {
  if (groups.empty()) return {};
  if (offsets_client_ == nullptr) {
    // Without a group.id, the library crashes when a coordinator has moved. With one, it only looks up that
    // group's coordinator. Looking up a group that is not listed could make the source create its offsets
    // topic.
    topic::KafkaProperties properties = properties_;
    properties["group.id"] = groups.back().empty() ? properties["client.id"] : groups.back();
    auto opened = topic::KafkaClient::open(properties);
    const Status connected = opened.ok() ? (*opened)->learn_brokers() : opened.error();
    if (!connected.ok()) return {groups.size(), Result<GroupReading>(connected.error())};
    offsets_client_ = *std::move(opened);
  }
  std::vector<Result<GroupReading>> results = fetch(groups, true);
  std::vector<std::string> unstable;
  for (size_t i = 0; i < groups.size(); ++i) {
    if (results[i].ok() && !results[i]->unstable.empty()) unstable.push_back(groups[i]);
  }
  std::vector<Result<GroupReading>> committed = fetch(unstable, false);
  auto next = committed.begin();
  for (Result<GroupReading>& result : results) {
    if (!result.ok() || result->unstable.empty()) continue;
    if (next->ok()) {
      add_unstable_offsets(**next, *result);
    } else {
      result = next->error();
    }
    ++next;
  }
  // The library would keep asking a former coordinator.
  const auto may_pass = [](const Result<GroupReading>& result) {
    return !result.ok() && result.code() != ErrorCode::kAuthorization;
  };
  if (std::ranges::any_of(results, may_pass)) offsets_client_.reset();
  return results;
}

Result<std::vector<int64_t>> GroupSource::high_watermarks(const std::string& topic, size_t partitions) {
  if (client_ == nullptr) STROM_TRY(connect());
  return client_->offsets(topic, std::vector(partitions, topic::KafkaClient::kLatest));
}

Result<std::map<int32_t, int64_t>> lowest_committed(const topic::KafkaProperties& properties,
                                                    const std::string& topic) {
  GroupSource source(properties);
  const GroupListing listing = source.list(true);
  if (listing.failure) return *listing.failure;
  std::vector<std::string> groups;
  for (const ListedGroup& group : listing.groups) {
    if (topic.starts_with(group.id + "-")) groups.push_back(group.id);
  }
  std::map<int32_t, int64_t> lowest;
  for (Result<GroupReading>& reading : source.read(groups)) {
    if (!reading.ok()) return reading.error();
    for (const auto& [partition, committed] : reading->topics[topic]) {
      int64_t& offset = lowest.try_emplace(partition, committed.offset).first->second;
      offset = std::min(offset, committed.offset);
    }
  }
  return lowest;
}

}  // namespace strom::ingest::topic_mirror

#include "ingest/topic_mirror/source_admin.h"

#include <algorithm>

#include <librdkafka/rdkafka.h>

#include "base/contains.h"
#include "base/endian.h"
#include "ingest/topic_mirror/groups_source.h"
#include "ingest/topic_mirror/topic_settings.h"
#include "kafka/topic_id.h"
#include "model/mirror.h"
#include "model/topic.h"

namespace strom::ingest::topic_mirror {

using topic::KafkaHandle;

namespace {

constexpr int kSurveyTimeoutMs = 5000;
// The library's work for a request grows with the square of its partitions.
constexpr size_t kPartitionsPerQuery = 200;
// The settings of a topic take about 10 KB.
constexpr size_t kTopicsPerSettingsQuery = 50;

// The options and the result queue of some admin requests.
class SurveyRequests {
 public:
  explicit SurveyRequests(rd_kafka_t* client)
      : options_(rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY), rd_kafka_AdminOptions_destroy),
        queue_(rd_kafka_queue_new(client), rd_kafka_queue_destroy) {
    STROM_CHECK(rd_kafka_AdminOptions_set_request_timeout(options(), kSurveyTimeoutMs, nullptr, 0) == 0);
  }

  rd_kafka_AdminOptions_t* options() const { return options_.get(); }
  rd_kafka_queue_t* queue() const { return queue_.get(); }
  // Every request has one result, at its timeout at the latest. Null stands for a timeout too.
  KafkaHandle<rd_kafka_event_t> next() const {
    return {rd_kafka_queue_poll(queue(), 2 * kSurveyTimeoutMs), rd_kafka_event_destroy};
  }
  static rd_kafka_resp_err_t code(const KafkaHandle<rd_kafka_event_t>& result) {
    return result == nullptr ? RD_KAFKA_RESP_ERR__TIMED_OUT : rd_kafka_event_error(result.get());
  }

 private:
  KafkaHandle<rd_kafka_AdminOptions_t> options_;
  KafkaHandle<rd_kafka_queue_t> queue_;
};

void take_topic_id(const rd_kafka_Uuid_t* id, TopicSurvey& survey) {
  if (id == nullptr) return;
  kafka::Uuid bytes{};
  store_be(bytes.data(), static_cast<uint64_t>(rd_kafka_Uuid_most_significant_bits(id)));
  store_be(bytes.data() + 8, static_cast<uint64_t>(rd_kafka_Uuid_least_significant_bits(id)));
  if (bytes == kafka::kNoTopicId) return;
  // Kafka's tools print it with the alphabet for URLs.
  survey.topic_id = rd_kafka_Uuid_base64str(id);
  std::ranges::replace(survey.topic_id, '+', '-');
  std::ranges::replace(survey.topic_id, '/', '_');
  survey.is_strom = kafka::table_of_topic_id(survey.cluster_id, bytes).has_value();
}

void take_description(const rd_kafka_TopicDescription_t* description, TopicSurvey& survey) {
  if (const rd_kafka_error_t* failure = rd_kafka_TopicDescription_error(description)) {
    survey.missing = rd_kafka_error_code(failure) == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
    survey.error = survey.missing ? "the topic was not found in the source"
                                  : fmt::format("failed to describe the topic in the source: {}",
                                                rd_kafka_err2str(rd_kafka_error_code(failure)));
    survey.partitions.clear();
    return;
  }
  size_t count = 0;
  const auto** partitions = rd_kafka_TopicDescription_partitions(description, &count);
  survey.partitions.resize(count);
  survey.error = count > 0 ? "" : "the topic has no partitions in the source yet";
  if (count > 0) rd_kafka_TopicPartitionInfo_replicas(partitions[0], &survey.replicas);
  take_topic_id(rd_kafka_TopicDescription_topic_id(description), survey);
  const auto* operations = rd_kafka_TopicDescription_authorized_operations(description, &count);
  survey.readable = operations == nullptr || count == 0 ||
                    contains(std::span(operations, count), RD_KAFKA_ACL_OPERATION_READ);
}

bool refuses_for_good(rd_kafka_resp_err_t code) {
  return code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
         code == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED ||
         code == RD_KAFKA_RESP_ERR_INVALID_REQUEST || code == RD_KAFKA_RESP_ERR_POLICY_VIOLATION ||
         code == RD_KAFKA_RESP_ERR_UNSUPPORTED_VERSION || code == RD_KAFKA_RESP_ERR__UNSUPPORTED_FEATURE;
}

void take_settings_failure(rd_kafka_resp_err_t code, TopicSurvey& survey) {
  if (refuses_for_good(code)) {
    survey.settings = SourceSettings{.refusal = rd_kafka_err2str(code)};
  } else if (survey.error.empty()) {
    survey.error = fmt::format("failed to read the settings in the source: {}", rd_kafka_err2str(code));
  }
}

void take_settings(const rd_kafka_ConfigResource_t* resource, TopicSurvey& survey) {
  if (const rd_kafka_resp_err_t code = rd_kafka_ConfigResource_error(resource))
    return take_settings_failure(code, survey);
  size_t count = 0;
  const auto** entries = rd_kafka_ConfigResource_configs(resource, &count);
  survey.settings = SourceSettings();
  for (const rd_kafka_ConfigEntry_t* entry : std::span(entries, count)) {
    const char* value = rd_kafka_ConfigEntry_value(entry);
    const bool overridden = rd_kafka_ConfigEntry_source(entry) == RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG;
    const char* name = rd_kafka_ConfigEntry_name(entry);
    if (name == model::kMirrorKey) survey.settings->is_mirror = true;
    if (value != nullptr && (overridden || needs_default_of(name)))
      survey.settings->entries.push_back({name, value, overridden});
  }
  std::ranges::sort(survey.settings->entries, {}, &SourceSetting::name);
}

}  // namespace

struct SourceAdmin::OffsetQuery {
  TopicSurvey* survey = nullptr;
  int32_t partition = 0;
  int64_t time = 0;
  std::optional<int64_t> offset = std::nullopt;
  rd_kafka_resp_err_t failure = RD_KAFKA_RESP_ERR__TIMED_OUT;

  PartitionSurvey& subject() const { return survey->partitions[partition]; }
  std::pair<std::string_view, int32_t> key() const { return {survey->name, partition}; }
};

Result<std::unique_ptr<SourceAdmin>> SourceAdmin::open(topic::KafkaProperties properties) {
  auto admin = std::make_unique<SourceAdmin>();
  admin->client_ = STROM_TRY(topic::KafkaClient::open(properties));
  admin->properties_ = std::move(properties);
  STROM_TRY(admin->client_->learn_brokers());
  return admin;
}

Result<std::vector<std::string>> SourceAdmin::list() {
  const auto topics = STROM_TRY(client_->topics(nullptr));
  std::vector<std::string> names;
  for (const auto& [name, partitions] : topics) {
    if (model::validate_topic_name(name).ok()) names.push_back(name);
  }
  return names;
}

Status SourceAdmin::survey(std::span<TopicSurvey> topics, bool with_permissions) {
  if (topics.empty()) return {};
  STROM_TRY(describe(topics, with_permissions));
  std::vector<TopicSurvey*> unsettled;
  for (TopicSurvey& topic : topics) {
    if (topic.wants_settings && !topic.partitions.empty()) unsettled.push_back(&topic);
  }
  for (std::span<TopicSurvey*> rest = unsettled; !rest.empty();) {
    const size_t count = std::min(rest.size(), kTopicsPerSettingsQuery);
    read_settings(rest.first(count));
    rest = rest.subspan(count);
  }
  read_offsets(topics);
  search_times(topics);
  // An application commits before it purges, so its offsets are read after the log starts.
  for (TopicSurvey& topic : topics) {
    if (topic.wants_consumed) read_consumed(topic);
  }
  rd_kafka_poll(client_->handle(), 0);  // Connection errors would pile up.
  return {};
}

Status SourceAdmin::describe(std::span<TopicSurvey> topics, bool with_permissions) {
  std::vector<const char*> names;
  names.reserve(topics.size());
  for (const TopicSurvey& topic : topics) names.push_back(topic.name.c_str());
  const KafkaHandle<rd_kafka_TopicCollection_t> collection(
      rd_kafka_TopicCollection_of_topic_names(names.data(), names.size()), rd_kafka_TopicCollection_destroy);
  const SurveyRequests requests(client_->handle());
  if (with_permissions)
    STROM_CHECK(rd_kafka_AdminOptions_set_include_authorized_operations(requests.options(), 1) == nullptr);
  rd_kafka_DescribeTopics(client_->handle(), collection.get(), requests.options(), requests.queue());
  const auto result = requests.next();
  if (const int code = SurveyRequests::code(result)) return client_->failure(code);
  const std::string cluster = STROM_TRY(client_->cluster_id());
  size_t count = 0;
  const auto** described =
      rd_kafka_DescribeTopics_result_topics(rd_kafka_event_DescribeTopics_result(result.get()), &count);
  for (const rd_kafka_TopicDescription_t* description : std::span(described, count)) {
    const std::string_view name = rd_kafka_TopicDescription_name(description);
    const auto topic = std::ranges::lower_bound(topics, name, {}, &TopicSurvey::name);
    if (topic == topics.end() || topic->name != name) continue;
    topic->cluster_id = cluster;
    take_description(description, *topic);
  }
  for (TopicSurvey& topic : topics) {
    if (!topic.cluster_id.empty()) continue;
    topic.error = "the source did not describe the topic";
    topic.partitions.clear();
  }
  return {};
}

// A partition that fails is left out of the later requests, so a broker that is down costs one timeout.
void SourceAdmin::read_offsets(std::span<TopicSurvey> topics) {
  std::vector<OffsetQuery> queries;
  for (TopicSurvey& topic : topics) {
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) queries.push_back({&topic, i});
  }
  for (const auto field : {&PartitionSurvey::start, &PartitionSurvey::end, &PartitionSurvey::stable}) {
    const int64_t time =
        field == &PartitionSurvey::start ? RD_KAFKA_OFFSET_SPEC_EARLIEST : RD_KAFKA_OFFSET_SPEC_LATEST;
    for (OffsetQuery& query : queries) query = {query.survey, query.partition, time};
    find_offsets(queries, field == &PartitionSurvey::stable);
    for (const OffsetQuery& query : queries) {
      if (query.offset) {
        query.subject().*field = *query.offset;
      } else {
        query.survey->error = fmt::format("failed to read the offsets of partition {} in the source: {}",
                                          query.partition, rd_kafka_err2str(query.failure));
      }
    }
    std::erase_if(queries, [](const OffsetQuery& query) { return !query.offset; });
  }
  for (const OffsetQuery& query : queries) query.subject().known = true;
}

// The old mark is checked last, so a new one that follows a truncation is never accepted.
void SourceAdmin::search_times(std::span<TopicSurvey> topics) {
  for (const auto field : {&PartitionSurvey::new_mark, &PartitionSurvey::old_mark}) {
    std::vector<OffsetQuery> queries;
    for (TopicSurvey& topic : topics) {
      for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
        const int64_t time = (topic.partitions[i].*field).time_ms;
        if (topic.partitions[i].known && time >= 0) queries.push_back({&topic, i, time});
      }
    }
    find_offsets(queries, false);
    for (const OffsetQuery& query : queries) (query.subject().*field).offset = query.offset;
  }
}

void SourceAdmin::find_offsets(std::vector<OffsetQuery>& queries, bool committed) {
  if (queries.empty()) return;
  const SurveyRequests requests(client_->handle());
  STROM_CHECK(rd_kafka_AdminOptions_set_isolation_level(
                  requests.options(), committed ? RD_KAFKA_ISOLATION_LEVEL_READ_COMMITTED
                                                : RD_KAFKA_ISOLATION_LEVEL_READ_UNCOMMITTED) == nullptr);
  size_t open = 0;
  for (size_t first = 0; first < queries.size(); first += kPartitionsPerQuery, ++open) {
    const auto part =
        std::span(queries).subspan(first, std::min(queries.size() - first, kPartitionsPerQuery));
    const KafkaHandle<rd_kafka_topic_partition_list_t> list(
        rd_kafka_topic_partition_list_new(static_cast<int>(part.size())),
        rd_kafka_topic_partition_list_destroy);
    for (const OffsetQuery& query : part)
      rd_kafka_topic_partition_list_add(list.get(), query.survey->name.c_str(), query.partition)->offset =
          query.time;
    rd_kafka_ListOffsets(client_->handle(), list.get(), requests.options(), requests.queue());
  }
  for (; open > 0; --open) {
    const auto result = requests.next();
    if (result == nullptr) return;
    if (SurveyRequests::code(result) != RD_KAFKA_RESP_ERR_NO_ERROR) continue;
    size_t count = 0;
    const auto** infos =
        rd_kafka_ListOffsets_result_infos(rd_kafka_event_ListOffsets_result(result.get()), &count);
    for (const rd_kafka_ListOffsetsResultInfo_t* info : std::span(infos, count)) {
      const rd_kafka_topic_partition_t& found = *rd_kafka_ListOffsetsResultInfo_topic_partition(info);
      const std::pair<std::string_view, int32_t> key{found.topic, found.partition};
      const auto query = std::ranges::lower_bound(queries, key, {}, &OffsetQuery::key);
      if (query == queries.end() || query->key() != key) continue;
      if (found.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        query->failure = found.err;
      } else if (found.offset >= (query->time < 0 ? 0 : -1)) {
        query->offset = found.offset;
      }
    }
  }
}

void SourceAdmin::read_settings(std::span<TopicSurvey*> topics) {
  std::vector<rd_kafka_ConfigResource_t*> resources;
  resources.reserve(topics.size());
  for (const TopicSurvey* topic : topics)
    resources.push_back(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic->name.c_str()));
  const SurveyRequests requests(client_->handle());
  rd_kafka_DescribeConfigs(client_->handle(), resources.data(), resources.size(), requests.options(),
                           requests.queue());
  rd_kafka_ConfigResource_destroy_array(resources.data(), resources.size());
  const auto result = requests.next();
  if (const rd_kafka_resp_err_t code = SurveyRequests::code(result)) {
    for (TopicSurvey* topic : topics) take_settings_failure(code, *topic);
    return;
  }
  size_t count = 0;
  const auto** described =
      rd_kafka_DescribeConfigs_result_resources(rd_kafka_event_DescribeConfigs_result(result.get()), &count);
  for (const rd_kafka_ConfigResource_t* resource : std::span(described, count)) {
    const auto topic = std::ranges::find(topics, std::string_view(rd_kafka_ConfigResource_name(resource)),
                                         &TopicSurvey::name);
    if (topic != topics.end()) take_settings(resource, **topic);
  }
}

void SourceAdmin::read_consumed(TopicSurvey& survey) {
  const auto lowest = lowest_committed(properties_, survey.name);
  if (!lowest.ok()) {
    survey.error = "failed to check that the purged records were consumed: " + lowest.error().message;
    return;
  }
  for (int32_t i = 0; i < std::ssize(survey.partitions); ++i)
    survey.partitions[i].consumed = lowest->contains(i) ? lowest->at(i) : -1;
}

size_t SourceAdmin::count_acls() {
  const KafkaHandle<rd_kafka_AclBindingFilter_t> filter(
      rd_kafka_AclBindingFilter_new(RD_KAFKA_RESOURCE_ANY, nullptr, RD_KAFKA_RESOURCE_PATTERN_ANY, nullptr,
                                    nullptr, RD_KAFKA_ACL_OPERATION_ANY, RD_KAFKA_ACL_PERMISSION_TYPE_ANY,
                                    nullptr, 0),
      rd_kafka_AclBinding_destroy);
  const SurveyRequests requests(client_->handle());
  rd_kafka_DescribeAcls(client_->handle(), filter.get(), requests.options(), requests.queue());
  const auto result = requests.next();
  size_t count = 0;
  if (SurveyRequests::code(result) == RD_KAFKA_RESP_ERR_NO_ERROR)
    rd_kafka_DescribeAcls_result_acls(rd_kafka_event_DescribeAcls_result(result.get()), &count);
  return count;
}

}  // namespace strom::ingest::topic_mirror

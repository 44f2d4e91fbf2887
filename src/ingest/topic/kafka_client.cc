#include "ingest/topic/kafka_client.h"

#include <array>
#include <span>

#include <librdkafka/rdkafka.h>
#include <unistd.h>

#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/source.h"

namespace strom::ingest::topic {

namespace {

constexpr int kKafkaTimeoutMs = 10'000;
// A broker that has just started may not know a topic yet. So many retries take about 20 s.
constexpr int kMaxTopicMisses = 10;

std::optional<Buffer> copy_bytes(const void* data, size_t size) {
  const auto* bytes = static_cast<const uint8_t*>(data);
  return data == nullptr ? std::nullopt : std::optional(Buffer(bytes, bytes + size));
}

}  // namespace

KafkaHandle<rd_kafka_message_t> next_message(rd_kafka_queue_t* queue) {
  return {rd_kafka_consume_queue(queue, 0), rd_kafka_message_destroy};
}

Message copy_message(const rd_kafka_message_t& one, bool with_other_key) {
  Message message{one.partition, one.offset, rd_kafka_message_timestamp(&one, nullptr),
                  copy_bytes(one.key, one.key_len), copy_bytes(one.payload, one.len)};
  rd_kafka_headers_t* headers = nullptr;
  if (!with_other_key || rd_kafka_message_headers(&one, &headers) != RD_KAFKA_RESP_ERR_NO_ERROR)
    return message;
  for (const char* name : kKeyHeaders) {
    const void* value = nullptr;
    size_t size = 0;
    if (rd_kafka_header_get_last(headers, name, &value, &size) == RD_KAFKA_RESP_ERR_NO_ERROR)
      message.other_key = copy_bytes(value, size).value_or(Buffer());
  }
  return message;
}

Error read_failure(int32_t partition, const char* reason) {
  return make_error(ErrorCode::kNetwork, "failed to read partition {}: {}", partition, excerpt(reason, 500));
}

Result<std::unique_ptr<KafkaClient>> KafkaClient::open(const KafkaProperties& properties,
                                                       LogReader log_reader) {
  auto client = std::make_unique<KafkaClient>();
  client->log_reader_ = std::move(log_reader);
  std::array<char, 512> reason{};
  KafkaHandle<rd_kafka_conf_t> config(rd_kafka_conf_new(), rd_kafka_conf_destroy);
  for (const auto& [key, value] : properties) {
    if (rd_kafka_conf_set(config.get(), key.c_str(), value.c_str(), reason.data(), reason.size()) !=
        RD_KAFKA_CONF_OK)
      return make_error(ErrorCode::kInvalidConfig, "invalid Kafka property {}: {}", key,
                        printable(reason.data()));
  }
  rd_kafka_conf_set_opaque(config.get(), client.get());
  rd_kafka_conf_set_log_cb(config.get(), [](const rd_kafka_t* handle, int, const char*, const char* line) {
    const auto* self = handle != nullptr ? static_cast<KafkaClient*>(rd_kafka_opaque(handle)) : nullptr;
    if (self != nullptr && self->log_reader_ && self->log_reader_(line)) return;
    log_debug("ingest", "Kafka client message={}", printable(line));
  });
  // This runs inside rd_kafka_poll(). A refused login or certificate says more than what follows it.
  rd_kafka_conf_set_error_cb(config.get(), [](rd_kafka_t*, int code, const char* text, void* opaque) {
    std::optional<Error>& last = static_cast<KafkaClient*>(opaque)->connection_error_;
    if (code == RD_KAFKA_RESP_ERR__AUTHENTICATION) static_cast<KafkaClient*>(opaque)->login_refused_ = true;
    const bool refused = code == RD_KAFKA_RESP_ERR__AUTHENTICATION || code == RD_KAFKA_RESP_ERR__SSL;
    if (refused ||
        (code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && (!last || last->code == ErrorCode::kNetwork)))
      last = Error{refused ? ErrorCode::kAuthenticate : ErrorCode::kNetwork, excerpt(text, 500)};
  });
  rd_kafka_conf_set_closesocket_cb(config.get(), [](int socket, void* opaque) {
    ++static_cast<KafkaClient*>(opaque)->closed_connections_;
    return ::close(socket);
  });
  rd_kafka_conf_t* given = config.release();
  client->handle_ = {rd_kafka_new(RD_KAFKA_CONSUMER, given, reason.data(), reason.size()), rd_kafka_destroy};
  if (client->handle_ != nullptr) return client;
  config.reset(given);
  return make_error(ErrorCode::kInvalidConfig, "invalid Kafka settings: {}", printable(reason.data()));
}

Error KafkaClient::failure(int code) {
  rd_kafka_poll(handle(), 0);
  const char* text = rd_kafka_err2str(static_cast<rd_kafka_resp_err_t>(code));
  if (!connection_error_ && code == RD_KAFKA_RESP_ERR__TRANSPORT)
    return make_error(ErrorCode::kNetwork,
                      "a request to Kafka failed: {}; check that --from names a Kafka listener", text);
  if (!connection_error_) return make_error(ErrorCode::kNetwork, "a request to Kafka failed: {}", text);
  return reword(*connection_error_,
                "failed to reach Kafka: {}; check --from, the credentials and security.protocol",
                connection_error_->message);
}

// A request would repeat a refused login until its timeout, which can lock the user out.
Status KafkaClient::connect(rd_kafka_topic_t* only) {
  constexpr int kStepMs = 100;
  for (int waited_ms = kStepMs; !has_connected_; waited_ms += kStepMs) {
    const rd_kafka_metadata_t* response = nullptr;
    const int code = rd_kafka_metadata(handle(), only == nullptr, only, &response, kStepMs);
    if (code == RD_KAFKA_RESP_ERR_NO_ERROR) rd_kafka_metadata_destroy(response);
    rd_kafka_poll(handle(), 0);
    has_connected_ = code != RD_KAFKA_RESP_ERR__TRANSPORT;
    if (!has_connected_ && (std::exchange(login_refused_, false) || waited_ms >= kKafkaTimeoutMs))
      return failure(code);
  }
  return {};
}

Result<std::map<std::string, size_t>> KafkaClient::topics(rd_kafka_topic_t* only) {
  STROM_TRY(connect(only));
  const rd_kafka_metadata_t* response = nullptr;
  if (const int code = rd_kafka_metadata(handle(), only == nullptr, only, &response, kKafkaTimeoutMs))
    return failure(code);
  const KafkaHandle<const rd_kafka_metadata_t> owner(response, rd_kafka_metadata_destroy);
  rd_kafka_poll(handle(), 0);
  connection_error_.reset();
  if (only == nullptr) counts_.clear();
  std::map<std::string, size_t> counts;
  for (const rd_kafka_metadata_topic_t& topic : std::span(response->topics, response->topic_cnt)) {
    if (topic.err != RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) {
      misses_.erase(topic.topic);
    } else if (only != nullptr && ++misses_[topic.topic] > kMaxTopicMisses) {
      return make_error(kHistoryLost, "the topic was deleted, so exclude it or create it again");
    }
    if (only != nullptr && topic.err != RD_KAFKA_RESP_ERR_NO_ERROR) return failure(topic.err);
    counts_[topic.topic] = counts[topic.topic] = topic.partition_cnt;
  }
  return counts;
}

Status KafkaClient::learn_brokers() {
  STROM_TRY(connect(nullptr));
  const rd_kafka_metadata_t* response = nullptr;
  if (const int code = rd_kafka_metadata(handle(), 0, nullptr, &response, kKafkaTimeoutMs))
    return failure(code);
  rd_kafka_metadata_destroy(response);
  rd_kafka_poll(handle(), 0);
  connection_error_.reset();
  return {};
}

Status KafkaClient::learn_partitions(rd_kafka_topic_t* topic, size_t count) {
  rd_kafka_poll(handle(), 0);  // Connection errors would pile up.
  if (counts_[rd_kafka_topic_name(topic)] != count) STROM_TRY(topics(topic));
  return {};
}

Result<std::string> KafkaClient::cluster_id() {
  char* text = rd_kafka_clusterid(handle(), kKafkaTimeoutMs);
  if (text == nullptr) return make_error(ErrorCode::kNetwork, "Kafka reports no cluster ID");
  std::string id = excerpt(text, 100);
  rd_kafka_mem_free(handle(), text);
  return id;
}

Result<std::vector<int64_t>> KafkaClient::offsets(const std::string& topic,
                                                  const std::vector<int64_t>& times) {
  const KafkaHandle<rd_kafka_topic_partition_list_t> list(
      rd_kafka_topic_partition_list_new(static_cast<int>(times.size())),
      rd_kafka_topic_partition_list_destroy);
  for (const int64_t time : times)
    rd_kafka_topic_partition_list_add(list.get(), topic.c_str(), list->cnt)->offset = time;
  if (const int code = rd_kafka_offsets_for_times(handle(), list.get(), kKafkaTimeoutMs))
    return failure(code);
  std::vector<int64_t> found(times.size());
  for (const rd_kafka_topic_partition_t& partition : std::span(list->elems, list->cnt)) {
    if (partition.err != RD_KAFKA_RESP_ERR_NO_ERROR) return failure(partition.err);
    if (partition.offset < 0 && times[partition.partition] < 0)
      return failure(RD_KAFKA_RESP_ERR_OFFSET_NOT_AVAILABLE);
    found[partition.partition] = partition.offset;
  }
  return found;
}

}  // namespace strom::ingest::topic

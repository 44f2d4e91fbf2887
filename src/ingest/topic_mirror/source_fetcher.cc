#include "ingest/topic_mirror/source_fetcher.h"

#include <algorithm>

#include <librdkafka/rdkafka.h>

#include "base/display_text.h"
#include "kafka/batch_builder.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr size_t kMessagesPerTake = 2048;

std::optional<ByteView> fetched_bytes(const void* data, size_t size) {
  return data == nullptr ? std::nullopt : std::optional(ByteView(static_cast<const uint8_t*>(data), size));
}

// Asking the library costs an allocation even then. A value points into its batch, where the header count
// follows it. Only batches of that format have a leader epoch.
bool surely_lacks_headers(const rd_kafka_message_t& message) {
  return message.len > 0 && rd_kafka_message_leader_epoch(&message) >= 0 &&
         static_cast<const uint8_t*>(message.payload)[message.len] == 0;
}

// The user's properties take precedence.
void add_fetch_properties(topic::KafkaProperties& properties, SourceFetcher::Pace pace, size_t memory) {
  // The library keeps about this much for each queued record, besides its bytes.
  constexpr size_t kQueuedRecordBytes = 512;
  const size_t response = std::clamp<size_t>(memory / 32, 256 << 10, 64 << 20);
  const size_t queue = std::min<size_t>(memory / 8, 1 << 30);
  const bool live = pace == SourceFetcher::Pace::kLive;
  properties.insert({{"debug", "msg"},  // for FetchLog
                     {"fetch.error.backoff.ms", "200"},
                     {"fetch.max.bytes", std::to_string(response)},
                     {"fetch.min.bytes", live ? std::to_string(response / 4) : "1"},
                     {"max.partition.fetch.bytes", std::to_string(response)},
                     {"message.max.bytes", "1000"},  // It is only the lowest fetch.max.bytes.
                     {"queued.max.messages.kbytes", std::to_string(queue >> 10)},
                     {"queued.min.messages", std::to_string(queue / kQueuedRecordBytes)},
                     {"receive.message.max.bytes", "2147483647"},
                     {"reconnect.backoff.max.ms", "2000"},
                     {"topic.metadata.refresh.interval.ms", "30000"}});
  properties["fetch.queue.backoff.ms"] = "5";
  if (!live) properties["fetch.wait.max.ms"] = "20";
}

}  // namespace

Result<std::unique_ptr<SourceFetcher>> SourceFetcher::open(topic::KafkaProperties properties, Pace pace,
                                                           size_t memory) {
  add_fetch_properties(properties, pace, memory);
  auto fetcher = std::make_unique<SourceFetcher>();
  fetcher->client_ = STROM_TRY(topic::KafkaClient::open(
      properties, [log = &fetcher->log_](std::string_view line) { return log->read(line); }));
  fetcher->queue_ = {rd_kafka_queue_new(fetcher->client_->handle()), rd_kafka_queue_destroy};
  // The runs point into it.
  fetcher->records_.reserve(kMessagesPerTake);
  return fetcher;
}

SourceFetcher::~SourceFetcher() {
  STROM_CHECK(started_ == 0, "{} partitions are still being fetched", started_);
  release_taken();
}

void SourceFetcher::refresh(const std::string& topic) const {
  constexpr int kTimeoutMs = 2000;
  const topic::KafkaHandle<rd_kafka_topic_t> handle(
      rd_kafka_topic_new(client_->handle(), topic.c_str(), nullptr), rd_kafka_topic_destroy);
  const rd_kafka_metadata_t* response = nullptr;
  if (rd_kafka_metadata(client_->handle(), 0, handle.get(), &response, kTimeoutMs) ==
      RD_KAFKA_RESP_ERR_NO_ERROR)
    rd_kafka_metadata_destroy(response);
}

void SourceFetcher::start(const std::string& topic, int32_t partition, int64_t offset) {
  auto& handle = topics_.try_emplace(topic, nullptr, rd_kafka_topic_destroy).first->second;
  if (handle == nullptr) handle.reset(rd_kafka_topic_new(client_->handle(), topic.c_str(), nullptr));
  STROM_CHECK(handle != nullptr, "librdkafka refuses the valid topic name {}", topic);
  log_.rewind(topic, partition);
  const int failed = rd_kafka_consume_start_queue(handle.get(), partition, offset, queue_.get());
  STROM_CHECK(failed == 0, "librdkafka refuses partition {} at offset {}", partition, offset);
  ++started_;
}

void SourceFetcher::stop(const std::string& topic, int32_t partition) {
  rd_kafka_consume_stop(topics_.at(topic).get(), partition);
  --started_;
}

void SourceFetcher::release_taken() {
  for (rd_kafka_message_t* message : messages_) rd_kafka_message_destroy(message);
  messages_.clear();
  records_.clear();
  headers_.clear();
  header_ends_.clear();
  runs_.clear();
}

std::span<const FetchedRun> SourceFetcher::take() {
  release_taken();
  ++takes_;
  rd_kafka_poll(client_->handle(), 0);  // Connection errors would pile up.
  messages_.resize(std::min(rd_kafka_queue_length(queue_.get()), kMessagesPerTake));
  if (messages_.empty()) return {};
  const ssize_t count = rd_kafka_consume_batch_queue(queue_.get(), 0, messages_.data(), messages_.size());
  messages_.resize(static_cast<size_t>(std::max<ssize_t>(count, 0)));
  for (const rd_kafka_message_t* message : messages_) add_message(*message);
  size_t start = 0;
  for (const auto& [record, end] : header_ends_) {
    records_[record].headers = ByteView(headers_).subspan(start, end - start);
    start = end;
  }
  return runs_;
}

void SourceFetcher::add_message(const rd_kafka_message_t& message) {
  // The library reports responses with only empty batches as too large, although it passes them correctly.
  if (message.rkt == nullptr || message.err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE) return;
  const auto begin_run = [&]() -> FetchedRun& {
    return runs_.emplace_back(FetchedRun{rd_kafka_topic_name(message.rkt), message.partition});
  };
  if (message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
    begin_run().end = message.offset;
    return;
  }
  if (message.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
    begin_run().error = excerpt(rd_kafka_message_errstr(&message), 500);
    return;
  }
  rd_kafka_timestamp_type_t type = RD_KAFKA_TIMESTAMP_NOT_AVAILABLE;
  if (!add_record(message, rd_kafka_message_timestamp(&message, &type))) {
    begin_run().error = fmt::format("the record at offset {} has invalid headers", message.offset);
    return;
  }
  const bool log_append_time = type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
  const int32_t broker = rd_kafka_message_broker_id(&message);
  FetchedRun* run = runs_.empty() ? nullptr : &runs_.back();
  if (run == nullptr || run->records.empty() || run->topic.data() != rd_kafka_topic_name(message.rkt) ||
      run->partition != message.partition || run->broker != broker ||
      run->log_append_time != log_append_time) {
    run = &begin_run();
    run->broker = broker;
    run->log_append_time = log_append_time;
  }
  run->records = std::span<const kafka::Record>(records_).last(run->records.size() + 1);
}

bool SourceFetcher::add_record(const rd_kafka_message_t& message, int64_t timestamp) {
  kafka::Record record{model::Offset(message.offset), timestamp, fetched_bytes(message.key, message.key_len),
                       fetched_bytes(message.payload, message.len)};
  rd_kafka_headers_t* headers = nullptr;
  const rd_kafka_resp_err_t code =
      surely_lacks_headers(message) ? RD_KAFKA_RESP_ERR__NOENT : rd_kafka_message_headers(&message, &headers);
  if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
    const char* name = nullptr;
    const void* value = nullptr;
    size_t size = 0;
    for (size_t i = 0; rd_kafka_header_get_all(headers, i, &name, &value, &size) == 0; ++i) {
      kafka::append_header(headers_, {name, fetched_bytes(value, size)});
      ++record.header_count;
    }
    header_ends_.emplace_back(records_.size(), headers_.size());
  } else if (code != RD_KAFKA_RESP_ERR__NOENT) {
    return false;
  }
  records_.push_back(record);
  return true;
}

}  // namespace strom::ingest::topic_mirror

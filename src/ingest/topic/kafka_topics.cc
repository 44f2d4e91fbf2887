// Reads the topics of an existing Kafka cluster. Each topic has a queue of its own, so one that waits does
// not hold up the others.
#include <librdkafka/rdkafka.h>

#include "base/display_text.h"
#include "ingest/secrets.h"
#include "ingest/topic/kafka_client.h"
#include "ingest/topic/kafka_properties.h"
#include "ingest/topic/topic_source.h"
#include "model/topic.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

std::optional<Buffer> copy_bytes(const void* data, size_t size) {
  const auto* bytes = static_cast<const uint8_t*>(data);
  return data == nullptr ? std::nullopt : std::optional(Buffer(bytes, bytes + size));
}

class KafkaTopicReader final : public TopicReader {
 public:
  KafkaTopicReader(Worker& worker, BlockingCalls& calls, KafkaClient& client, std::string name)
      : worker_(worker),
        calls_(calls),
        client_(client),
        name_(std::move(name)),
        topic_(rd_kafka_topic_new(client.handle(), name_.c_str(), nullptr), rd_kafka_topic_destroy) {
    STROM_CHECK(topic_ != nullptr, "librdkafka refuses the valid topic name {}", name_);
  }

  Task<Result<TopicStatus>> describe(std::vector<PartitionState> known) override {
    co_return co_await calls_.run([&] { return ask(known); });
  }

  Task<Status> start(std::vector<PartitionState> partitions) override {
    queue_.reset(rd_kafka_queue_new(client_.handle()));
    for (const PartitionState& partition : partitions) {
      if (rd_kafka_consume_start_queue(topic_.get(), started_, partition.next, queue_.get()) != 0)
        co_return make_error(ErrorCode::kNetwork, "failed to read partition {}: {}", started_,
                             rd_kafka_err2str(rd_kafka_last_error()));
      ++started_;
    }
    co_return Status();
  }

  Task<Result<Fetched>> poll() override {
    Fetched fetched;
    for (size_t bytes = 0; bytes < kFetchBytes;) {
      const KafkaHandle<rd_kafka_message_t> one(rd_kafka_consume_queue(queue_.get(), 0),
                                                rd_kafka_message_destroy);
      if (one == nullptr) break;
      if (one->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        fetched.reached[one->partition] = one->offset;
        continue;
      }
      // The library may continue after a batch that it cannot read, so every error ends this reader.
      if (one->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        co_return make_error(ErrorCode::kNetwork, "failed to read partition {}: {}", one->partition,
                             excerpt(rd_kafka_message_errstr(one.get()), 500));
      }
      const int64_t time = rd_kafka_message_timestamp(one.get(), nullptr);
      fetched.messages.push_back({one->partition, one->offset, time, copy_bytes(one->key, one->key_len),
                                  copy_bytes(one->payload, one->len)});
      if (time >= 0 && time < INT64_MAX)
        after_ms_[one->partition] = std::max(after_ms_[one->partition], time + 1);
      bytes += sizeof(Message) + fetched.messages.back().bytes();
    }
    co_await worker_.pause(fetched.messages.empty() ? kPollWait / 4 : Millis(1));
    co_return fetched;
  }

  Task<void> close() override {
    while (started_ > 0) rd_kafka_consume_stop(topic_.get(), --started_);
    queue_.reset();
    co_return;
  }

 private:
  // This librdkafka knows no topic IDs or leader epochs. But the first offset at or after a time can only
  // grow, unless the topic is recreated or truncated.
  Result<TopicStatus> ask(std::vector<PartitionState>& known) {
    const size_t count = STROM_TRY(client_.topics(topic_.get()))[name_];
    TopicStatus status{"cluster ID " + STROM_TRY(client_.cluster_id())};
    known.resize(count);
    std::vector<int64_t> old_times;
    std::vector<int64_t> new_times;
    for (size_t i = 0; i < count; ++i) {
      old_times.push_back(std::max<int64_t>(known[i].mark.time_ms, 0));
      new_times.push_back(std::max(old_times[i], after_ms_[static_cast<int32_t>(i)]));
    }
    const auto starts = STROM_TRY(client_.offsets(name_, std::vector(count, KafkaClient::kEarliest)));
    const auto ends = STROM_TRY(client_.offsets(name_, std::vector(count, KafkaClient::kLatest)));
    const auto at_new = STROM_TRY(client_.offsets(name_, new_times));
    const auto at_old = new_times == old_times ? at_new : STROM_TRY(client_.offsets(name_, old_times));
    for (size_t i = 0; i < count; ++i) {
      const int64_t bound = std::min(known[i].next, at_new[i] < 0 ? ends[i] : at_new[i]);
      status.partitions.push_back({starts[i], ends[i], {new_times[i], bound}});
      if (at_old[i] >= 0 && at_old[i] < known[i].mark.value) status.partitions.back().diverged = at_old[i];
    }
    return status;
  }

  Worker& worker_;
  BlockingCalls& calls_;
  KafkaClient& client_;
  std::string name_;
  KafkaHandle<rd_kafka_topic_t> topic_;
  KafkaHandle<rd_kafka_queue_t> queue_{nullptr, rd_kafka_queue_destroy};
  int32_t started_ = 0;
  std::map<int32_t, int64_t> after_ms_;  // by partition, a time after that of every record read
};

class KafkaTopics final : public TopicSource {
 public:
  KafkaTopics(Worker& worker, BlockingCalls& calls, std::unique_ptr<KafkaClient> client)
      : worker_(worker), calls_(calls), client_(std::move(client)) {}

  Task<Result<std::vector<std::string>>> list() override {
    const auto topics = STROM_CO_TRY(co_await calls_.run([this] { return client_->topics(nullptr); }));
    std::vector<std::string> names;
    for (const auto& [name, partitions] : topics) {
      if (model::validate_topic_name(name).ok()) names.push_back(name);
    }
    co_return names;
  }

  std::unique_ptr<TopicReader> reader(const std::string& topic) override {
    return std::make_unique<KafkaTopicReader>(worker_, calls_, *client_, topic);
  }

 private:
  Worker& worker_;
  BlockingCalls& calls_;
  std::unique_ptr<KafkaClient> client_;
};

}  // namespace

Result<std::unique_ptr<TopicSource>> open_kafka_topics(Worker& worker, BlockingCalls& calls) {
  const std::string password = STROM_TRY(read_source_password(worker.pipeline(), worker.options()));
  const KafkaProperties properties = STROM_TRY(kafka_properties(worker.pipeline(), password));
  return {std::make_unique<KafkaTopics>(worker, calls, STROM_TRY(KafkaClient::open(properties)))};
}

}  // namespace strom::ingest::topic

// Reads the topics of an existing Kafka cluster. Each topic has a queue of its own, so one that waits does
// not hold up the others.
#include <librdkafka/rdkafka.h>

#include "base/display_text.h"
#include "ingest/secrets.h"
#include "ingest/topic/history.h"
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

Message copy_message(const rd_kafka_message_t& one) {
  return {one.partition, one.offset, rd_kafka_message_timestamp(&one, nullptr),
          copy_bytes(one.key, one.key_len), copy_bytes(one.payload, one.len)};
}

Error read_failure(int32_t partition, const char* reason) {
  return make_error(ErrorCode::kNetwork, "failed to read partition {}: {}", partition, excerpt(reason, 500));
}

KafkaHandle<rd_kafka_topic_t> open_topic(const KafkaClient& client, const std::string& name) {
  KafkaHandle<rd_kafka_topic_t> topic(rd_kafka_topic_new(client.handle(), name.c_str(), nullptr),
                                      rd_kafka_topic_destroy);
  STROM_CHECK(topic != nullptr, "librdkafka refuses the valid topic name {}", name);
  return topic;
}

// A consumer has one position per partition, so samples are read by a second one.
struct KafkaClients {
  std::unique_ptr<KafkaClient> records;
  std::unique_ptr<KafkaClient> samples;
};

class KafkaTopicReader final : public TopicReader {
 public:
  KafkaTopicReader(Worker& worker, BlockingCalls& calls, const KafkaClients& clients, std::string name)
      : worker_(worker),
        calls_(calls),
        client_(*clients.records),
        sample_client_(*clients.samples),
        name_(std::move(name)),
        topic_(open_topic(client_, name_)) {}

  Task<Result<TopicStatus>> describe(std::vector<PartitionState> known) override {
    co_return co_await calls_.run([&] { return ask(known); });
  }

  Task<Status> start(std::vector<PartitionState> partitions) override {
    closed_connections_ = client_.closed_connections();
    brokers_.clear();
    queue_.reset(rd_kafka_queue_new(client_.handle()));
    for (const PartitionState& partition : partitions) {
      if (rd_kafka_consume_start_queue(topic_.get(), started_, partition.next, queue_.get()) != 0)
        co_return read_failure(started_, rd_kafka_err2str(rd_kafka_last_error()));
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
      if (one->err != RD_KAFKA_RESP_ERR_NO_ERROR)
        co_return read_failure(one->partition, rd_kafka_message_errstr(one.get()));
      const int32_t broker = rd_kafka_message_broker_id(one.get());
      if (brokers_.try_emplace(one->partition, broker).first->second != broker)
        co_return Fetched{{}, {}, true};
      const int64_t time = fetched.messages.emplace_back(copy_message(*one)).timestamp_ms;
      if (time >= 0 && time < INT64_MAX)
        after_ms_[one->partition] = std::max(after_ms_[one->partition], time + 1);
      bytes += sizeof(Message) + fetched.messages.back().bytes();
    }
    co_await worker_.pause(fetched.messages.empty() ? kPollWait / 4 : Millis(1));
    if (client_.closed_connections() != closed_connections_) co_return Fetched{{}, {}, true};
    co_return fetched;
  }

  Task<Result<PartitionChecksums>> checksums_at(PartitionOffsets offsets) override {
    if (sample_topic_ == nullptr) {
      sample_topic_ = open_topic(sample_client_, name_);
      STROM_CO_TRY(co_await calls_.run([this] { return sample_client_.topics(sample_topic_.get()); }));
    }
    Result<PartitionChecksums> found = PartitionChecksums();
    std::vector<int32_t> started;
    for (const auto& [partition, offset] : offsets) {
      discard_prefetched(partition);
      if (rd_kafka_consume_start(sample_topic_.get(), partition, offset) == 0) {
        started.push_back(partition);
      } else {
        found = read_failure(partition, rd_kafka_err2str(rd_kafka_last_error()));
      }
    }
    if (found.ok()) found = co_await await_samples(std::move(offsets));
    for (const int32_t partition : started) {
      rd_kafka_consume_stop(sample_topic_.get(), partition);
      discard_prefetched(partition);
    }
    co_return found;
  }

  Task<void> close() override {
    while (started_ > 0) rd_kafka_consume_stop(topic_.get(), --started_);
    queue_.reset();
    co_return;
  }

 private:
  // Records that are left in the queue would hold memory, and delay the next fetch by a second.
  void discard_prefetched(int32_t partition) {
    while (rd_kafka_message_t* one = rd_kafka_consume(sample_topic_.get(), partition, 0))
      rd_kafka_message_destroy(one);
  }

  Task<Result<PartitionChecksums>> await_samples(PartitionOffsets offsets) {
    const async::Instant deadline = worker_.loop().now() + std::chrono::seconds(30);
    PartitionChecksums found;
    while (!offsets.empty()) {
      const auto [partition, offset] = *offsets.begin();
      if (worker_.stopping() || worker_.loop().now() >= deadline)
        co_return read_failure(partition, "timed out after 30 s");
      const KafkaHandle<rd_kafka_message_t> one(rd_kafka_consume(sample_topic_.get(), partition, 0),
                                                rd_kafka_message_destroy);
      if (one == nullptr) {
        co_await worker_.pause(Millis(2));
        continue;
      }
      if (one->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        if (one->offset == offset) found[partition] = sample_of(copy_message(*one)).checksum;
      } else if (one->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        co_return read_failure(partition, rd_kafka_message_errstr(one.get()));
      }
      offsets.erase(partition);
    }
    co_return found;
  }

  // This librdkafka knows no topic IDs or leader epochs. But the first offset at or after a time can only
  // grow, unless the topic is recreated or truncated. Unlike a sample, that outlasts compaction.
  Result<TopicStatus> ask(std::vector<PartitionState>& known) {
    rd_kafka_poll(sample_client_.handle(), 0);  // Its connection errors would pile up.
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
  KafkaClient& sample_client_;
  std::string name_;
  KafkaHandle<rd_kafka_topic_t> topic_;
  KafkaHandle<rd_kafka_queue_t> queue_{nullptr, rd_kafka_queue_destroy};
  KafkaHandle<rd_kafka_topic_t> sample_topic_{nullptr, rd_kafka_topic_destroy};
  int32_t started_ = 0;
  uint64_t closed_connections_ = 0;      // at the start
  std::map<int32_t, int32_t> brokers_;   // by partition, where its records have come from since
  std::map<int32_t, int64_t> after_ms_;  // by partition, a time after that of every record read
};

class KafkaTopics final : public TopicSource {
 public:
  KafkaTopics(Worker& worker, BlockingCalls& calls, KafkaClients clients)
      : worker_(worker), calls_(calls), clients_(std::move(clients)) {}

  Task<Result<std::vector<std::string>>> list() override {
    const auto topics =
        STROM_CO_TRY(co_await calls_.run([this] { return clients_.records->topics(nullptr); }));
    std::vector<std::string> names;
    for (const auto& [name, partitions] : topics) {
      if (model::validate_topic_name(name).ok()) names.push_back(name);
    }
    co_return names;
  }

  std::unique_ptr<TopicReader> reader(const std::string& topic) override {
    return std::make_unique<KafkaTopicReader>(worker_, calls_, clients_, topic);
  }

 private:
  Worker& worker_;
  BlockingCalls& calls_;
  KafkaClients clients_;
};

}  // namespace

Result<std::unique_ptr<TopicSource>> open_kafka_topics(Worker& worker, BlockingCalls& calls) {
  const std::string password = STROM_TRY(read_source_password(worker.pipeline(), worker.options()));
  KafkaProperties properties = STROM_TRY(kafka_properties(worker.pipeline(), password));
  KafkaClients clients;
  clients.records = STROM_TRY(KafkaClient::open(properties));
  // The library's own events count as queued messages, and a full queue delays a fetch by a second.
  properties["queued.min.messages"] = "100";
  properties["fetch.min.bytes"] = properties["queued.max.messages.kbytes"] = "1";
  properties["fetch.wait.max.ms"] = "10";
  properties["max.partition.fetch.bytes"] = "65536";
  clients.samples = STROM_TRY(KafkaClient::open(properties));
  return {std::make_unique<KafkaTopics>(worker, calls, std::move(clients))};
}

}  // namespace strom::ingest::topic

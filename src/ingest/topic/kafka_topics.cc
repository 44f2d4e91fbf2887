// Reads the topics of an existing Kafka cluster. A topic has a queue of its own during its turn in the
// ReadBudget. The others share one queue, which any reader empties into their inboxes.
#include <set>

#include <librdkafka/rdkafka.h>

#include "ingest/topic/kafka_samples.h"
#include "ingest/topic/read_budget.h"
#include "model/topic.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

KafkaHandle<rd_kafka_topic_t> open_topic(const KafkaClient& client, const std::string& name) {
  KafkaHandle<rd_kafka_topic_t> topic(rd_kafka_topic_new(client.handle(), name.c_str(), nullptr),
                                      rd_kafka_topic_destroy);
  STROM_CHECK(topic != nullptr, "librdkafka refuses the valid topic name {}", name);
  return topic;
}

struct KafkaClients {
  std::unique_ptr<KafkaClient> records;
  std::unique_ptr<KafkaClient> samples;
  // A broker serves a connection in order, so each of these requests would wait for an idle fetch.
  std::unique_ptr<KafkaClient> offsets;
};

class KafkaTopicReader;

// What the readers share.
struct KafkaCluster {
  Worker& worker;
  BlockingCalls& calls;
  KafkaClients clients;
  ReadBudget budget{memory_budget(worker)};
  bool with_other_keys = reads_key_headers(worker);
  KafkaSamples samples{worker, *clients.samples};
  KafkaHandle<rd_kafka_queue_t> queue{rd_kafka_queue_new(clients.records->handle()), rd_kafka_queue_destroy};
  std::map<rd_kafka_topic_t*, KafkaTopicReader*> sharing = {};  // the readers that fetch into `queue`
};

class KafkaTopicReader final : public TopicReader {
 public:
  KafkaTopicReader(KafkaCluster& cluster, std::string name)
      : cluster_(cluster),
        worker_(cluster.worker),
        client_(*cluster.clients.records),
        name_(std::move(name)),
        topic_(open_topic(client_, name_)),
        sample_topic_(open_topic(*cluster.clients.samples, name_)),
        offset_topic_(open_topic(*cluster.clients.offsets, name_)),
        inbox_(cluster.budget, [this] { stop_fetching(); }) {}

  Task<Result<TopicStatus>> describe(std::vector<PartitionState> known) override {
    co_return co_await cluster_.calls.run([&] { return ask(known); });
  }

  Task<Status> start(std::vector<PartitionState> partitions) override {
    closed_connections_ = client_.closed_connections();
    brokers_.clear();
    moved_ = false;
    failure_.reset();
    inbox_.open(partitions);
    co_return Status();
  }

  Task<Result<Fetched>> poll() override {
    if (inbox_.begin_poll(worker_.loop().now())) STROM_CO_TRY(start_fetching());
    receive_shared();
    receive_own();
    if (failure_ && inbox_.empty()) co_return *failure_;
    co_await worker_.pause(inbox_.empty() ? kPollWait / 4 : kBusyPause);
    Fetched fetched = inbox_.take(worker_.loop().now());
    if (moved_ || client_.closed_connections() != closed_connections_) co_return Fetched{.interrupted = true};
    for (const Message& message : fetched.messages) {
      if (message.timestamp_ms >= 0 && message.timestamp_ms < INT64_MAX)
        after_ms_[message.partition] = std::max(after_ms_[message.partition], message.timestamp_ms + 1);
    }
    co_return fetched;
  }

  Task<Result<PartitionChecksums>> checksums_at(PartitionOffsets offsets) override {
    return cluster_.samples.read(sample_topic_.get(), std::move(offsets));
  }

  Task<void> close() override {
    inbox_.close();
    co_return;
  }

 private:
  Status start_fetching() {
    ended_.clear();
    if (inbox_.has_turn()) {
      queue_.reset(rd_kafka_queue_new(client_.handle()));
    } else {
      cluster_.sharing[topic_.get()] = this;
    }
    rd_kafka_queue_t* queue = (inbox_.has_turn() ? queue_ : cluster_.queue).get();
    for (const int64_t offset : inbox_.next_offsets()) {
      if (rd_kafka_consume_start_queue(topic_.get(), started_, offset, queue) != 0)
        return read_failure(started_, rd_kafka_err2str(rd_kafka_last_error()));
      ++started_;
    }
    return {};
  }

  // The library discards what it has queued for a stopped partition, even after a new start.
  void stop_fetching() {
    while (started_ > 0) rd_kafka_consume_stop(topic_.get(), --started_);
    cluster_.sharing.erase(topic_.get());
    queue_.reset();
  }

  void receive_shared() {
    for (size_t left = rd_kafka_queue_length(cluster_.queue.get()); left > 0; --left) {
      const auto one = next_message(cluster_.queue.get());
      if (one == nullptr) break;
      if (const auto reader = cluster_.sharing.find(one->rkt); reader != cluster_.sharing.end())
        reader->second->receive(*one);
      cluster_.budget.enforce();
    }
  }

  // At the end of a turn, the whole queue is taken, so that it need not be fetched again.
  void receive_own() {
    if (!inbox_.has_turn()) return;
    const bool ends = inbox_.turn_is_over(worker_.loop().now(), caught_up());
    for (size_t left = rd_kafka_queue_length(queue_.get()); left > 0 && (ends || !inbox_.full()); --left) {
      const auto one = next_message(queue_.get());
      if (one == nullptr) break;
      receive(*one);
    }
    if (ends) inbox_.end_turn(caught_up());
  }

  bool caught_up() const { return std::ssize(ended_) == started_; }

  void receive(const rd_kafka_message_t& one) {
    if (failure_) return;
    if (one.err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
      inbox_.reach(one.partition, one.offset);
      ended_.insert(one.partition);
    } else if (one.err != RD_KAFKA_RESP_ERR_NO_ERROR) {
      // The library may continue after a batch that it cannot read, so every error ends this reader.
      failure_ = read_failure(one.partition, rd_kafka_message_errstr(&one));
    } else {
      const int32_t broker = rd_kafka_message_broker_id(&one);
      moved_ = moved_ || brokers_.try_emplace(one.partition, broker).first->second != broker;
      inbox_.add(copy_message(one, cluster_.with_other_keys));
    }
  }

  // Not every broker has topic IDs and leader epochs. But the first offset at or after a time can only
  // grow, unless the topic is recreated or truncated. Unlike a sample, that outlasts compaction.
  Result<TopicStatus> ask(std::vector<PartitionState>& known) {
    KafkaClient& client = *cluster_.clients.offsets;
    const size_t count = STROM_TRY(client.topics(offset_topic_.get()))[name_];
    STROM_TRY(client_.learn_partitions(topic_.get(), count));
    STROM_TRY(cluster_.clients.samples->learn_partitions(sample_topic_.get(), count));
    TopicStatus status{"cluster ID " + STROM_TRY(client.cluster_id())};
    known.resize(count);
    std::vector<int64_t> old_times;
    std::vector<int64_t> new_times;
    for (size_t i = 0; i < count; ++i) {
      old_times.push_back(std::max<int64_t>(known[i].mark.time_ms, 0));
      new_times.push_back(std::max(old_times[i], after_ms_[static_cast<int32_t>(i)]));
    }
    const auto starts = STROM_TRY(client.offsets(name_, std::vector(count, KafkaClient::kEarliest)));
    const auto ends = STROM_TRY(client.offsets(name_, std::vector(count, KafkaClient::kLatest)));
    const auto at_new = STROM_TRY(client.offsets(name_, new_times));
    const auto at_old = new_times == old_times ? at_new : STROM_TRY(client.offsets(name_, old_times));
    for (size_t i = 0; i < count; ++i) {
      const int64_t bound = std::min(known[i].next, at_new[i] < 0 ? ends[i] : at_new[i]);
      status.partitions.push_back({starts[i], ends[i], {new_times[i], bound}});
      if (at_old[i] >= 0 && at_old[i] < known[i].mark.value) status.partitions.back().diverged = at_old[i];
    }
    return status;
  }

  KafkaCluster& cluster_;
  Worker& worker_;
  KafkaClient& client_;
  std::string name_;
  KafkaHandle<rd_kafka_topic_t> topic_;
  KafkaHandle<rd_kafka_topic_t> sample_topic_;
  KafkaHandle<rd_kafka_topic_t> offset_topic_;
  KafkaHandle<rd_kafka_queue_t> queue_{nullptr, rd_kafka_queue_destroy};
  Inbox inbox_;
  int32_t started_ = 0;
  std::set<int32_t> ended_;  // the partitions whose end was reached since fetching started
  std::optional<Error> failure_;
  uint64_t closed_connections_ = 0;      // at the start
  std::map<int32_t, int32_t> brokers_;   // by partition, where its records have come from since
  bool moved_ = false;                   // A record came from another broker.
  std::map<int32_t, int64_t> after_ms_;  // by partition, a time after that of every record read
};

class KafkaTopics final : public TopicSource {
 public:
  KafkaTopics(Worker& worker, BlockingCalls& calls, KafkaClients clients)
      : cluster_{worker, calls, std::move(clients)} {}

  Task<Result<std::vector<std::string>>> list() override {
    const auto topics = STROM_CO_TRY(
        co_await cluster_.calls.run([this] { return cluster_.clients.records->topics(nullptr); }));
    std::vector<std::string> names;
    for (const auto& [name, partitions] : topics) {
      if (model::validate_topic_name(name).ok()) names.push_back(name);
    }
    co_return names;
  }

  std::unique_ptr<TopicReader> reader(const std::string& topic) override {
    return std::make_unique<KafkaTopicReader>(cluster_, topic);
  }

 private:
  KafkaCluster cluster_;
};

}  // namespace

Result<std::unique_ptr<TopicSource>> open_kafka_topics(Worker& worker, BlockingCalls& calls) {
  KafkaProperties properties = STROM_TRY(read_kafka_properties(worker.pipeline(), worker.options()));
  // The user's properties take precedence. The library refuses a smaller response limit.
  constexpr size_t kMinResponseBytes = 1'000'000;
  const size_t prefetch = ReadBudget(memory_budget(worker)).prefetch_bytes();
  properties.insert({{"fetch.max.bytes", std::to_string(std::max(prefetch / 2, kMinResponseBytes))},
                     {"queued.max.messages.kbytes", std::to_string(prefetch >> 10)},
                     {"queued.min.messages", std::to_string(prefetch / kRecordOverhead)}});
  KafkaClients clients;
  clients.records = STROM_TRY(KafkaClient::open(properties));
  clients.offsets = STROM_TRY(KafkaClient::open(properties));
  // The library's own events count as queued messages.
  properties["queued.min.messages"] = "100";
  properties["fetch.min.bytes"] = properties["queued.max.messages.kbytes"] = "1";
  properties["fetch.wait.max.ms"] = "10";
  properties["max.partition.fetch.bytes"] = "65536";
  clients.samples = STROM_TRY(KafkaClient::open(properties));
  return {std::make_unique<KafkaTopics>(worker, calls, std::move(clients))};
}

}  // namespace strom::ingest::topic

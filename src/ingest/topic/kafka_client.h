// KafkaClient: a librdkafka consumer that joins no group, and the requests that a pipeline makes with it. The
// requests block for up to 10 s, one at a time. Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/result.h"
#include "ingest/topic/kafka_properties.h"
#include "ingest/topic/mapper.h"

struct rd_kafka_message_s;
struct rd_kafka_queue_s;
struct rd_kafka_s;
struct rd_kafka_topic_s;

namespace strom::ingest::topic {

template <class T>
using KafkaHandle = std::unique_ptr<T, void (*)(T*)>;

// Returns a record or an error, or null if the queue is empty.
KafkaHandle<rd_kafka_message_s> next_message(rd_kafka_queue_s* queue);
Message copy_message(const rd_kafka_message_s& one, bool with_other_key = false);
Error read_failure(int32_t partition, const char* reason);

class KafkaClient {
 public:
  static constexpr int64_t kLatest = -1;
  static constexpr int64_t kEarliest = -2;

  // Takes a line of the library's log, on any of its threads. It returns true to keep the line out of ours.
  using LogReader = std::function<bool(std::string_view line)>;

  // Fails with kInvalidConfig.
  static Result<std::unique_ptr<KafkaClient>> open(const KafkaProperties& properties,
                                                   LogReader log_reader = nullptr);

  rd_kafka_s* handle() const { return handle_.get(); }
  // Grows before the client reconnects to any broker.
  uint64_t closed_connections() const { return closed_connections_; }

  // Returns the partition count of this topic, or of all if it is null. Fails with kHistoryLost once the
  // topic has stayed unknown.
  Result<std::map<std::string, size_t>> topics(rd_kafka_topic_s* only);
  // Calls topics(), unless its last response had this partition count. Only known partitions can be fetched.
  Status learn_partitions(rd_kafka_topic_s* topic, size_t count);
  // Returns the ID in the last response to topics().
  Result<std::string> cluster_id();
  // Returns each partition's first offset with its time or a later one, or -1. A time may be one of the
  // constants.
  Result<std::vector<int64_t>> offsets(const std::string& topic, const std::vector<int64_t>& times);
  // Reads the list of brokers again, which requests to all of them rely on.
  Status learn_brokers();
  // Describes the error code of a request that was made with handle().
  Error failure(int code);

 private:
  Status connect(rd_kafka_topic_s* only);

  bool has_connected_ = false;
  bool login_refused_ = false;
  std::map<std::string, size_t> counts_;
  std::map<std::string, int> misses_;  // consecutive responses that did not know a topic
  // What librdkafka last said about a connection, which explains a timeout.
  std::optional<Error> connection_error_;
  std::atomic<uint64_t> closed_connections_ = 0;
  LogReader log_reader_;
  KafkaHandle<rd_kafka_s> handle_{nullptr, nullptr};
};

}  // namespace strom::ingest::topic

// SourceFetcher: one Kafka consumer for any number of partitions. They share one bounded queue, so memory
// does not grow with their number. It returns committed records, and joins no group. Lives on: the worker's
// loop, except where a call says otherwise.
#pragma once

#include <span>

#include "ingest/topic/kafka_client.h"
#include "ingest/topic_mirror/fetch_log.h"
#include "kafka/record_batch.h"

namespace strom::ingest::topic_mirror {

// Consecutive records of one partition, or the end of its committed records, or an error.
struct FetchedRun {
  std::string_view topic;
  int32_t partition = 0;
  int32_t broker = -1;
  std::span<const kafka::Record> records = {};
  bool log_append_time = false;  // of all the records
  std::optional<int64_t> end = std::nullopt;
  // The library may skip what it cannot read, so the partition must be stopped.
  std::string error = {};
};

class SourceFetcher {
 public:
  enum class Pace : uint8_t {
    kLive,     // The source gathers records for a moment, which makes larger batches.
    kBacklog,  // The source responds at once.
  };

  // Any thread. Fails with kInvalidConfig. The destructor blocks, so it does not belong on the loop.
  static Result<std::unique_ptr<SourceFetcher>> open(topic::KafkaProperties properties, Pace pace,
                                                     size_t memory);
  virtual ~SourceFetcher();

  // Blocks; any thread. Without it, a topic's new partitions are found only within half a minute.
  virtual void refresh(const std::string& topic) const;

  virtual void start(const std::string& topic, int32_t partition, int64_t offset);
  // Discards what is queued for a started partition, but not what take() has returned.
  virtual void stop(const std::string& topic, int32_t partition);
  virtual size_t started() const { return started_; }

  // Returns the next part of the queue without waiting. It is valid until the next call.
  virtual std::span<const FetchedRun> take();
  // Counts the calls of take().
  virtual uint64_t takes() const { return takes_; }

  // Grows before any record is fetched that may belong to another history of the partition.
  virtual uint64_t interruptions(std::string_view topic, int32_t partition) {
    return client_->closed_connections() + log_.interruptions(topic, partition);
  }
  // Returns the codec with which the source stores this record, or one near it.
  std::optional<kafka::Compression> compression(const FetchedRun& run, int64_t offset) {
    return log_.compression(run.topic, run.partition, offset);
  }

 private:
  void release_taken();
  void add_message(const rd_kafka_message_s& message);
  bool add_record(const rd_kafka_message_s& message, int64_t timestamp);

  FetchLog log_;
  std::unique_ptr<topic::KafkaClient> client_;
  topic::KafkaHandle<rd_kafka_queue_s> queue_{nullptr, nullptr};
  std::map<std::string, topic::KafkaHandle<rd_kafka_topic_s>> topics_;
  size_t started_ = 0;
  uint64_t takes_ = 0;
  std::vector<rd_kafka_message_s*> messages_;
  std::vector<kafka::Record> records_;
  Buffer headers_;  // of all records, encoded
  std::vector<std::pair<size_t, size_t>>
      header_ends_;  // the index of each record that has any, and their end
  std::vector<FetchedRun> runs_;
};

}  // namespace strom::ingest::topic_mirror

// KafkaSamples: reads single records of Kafka again, for the history checks of all topics. They share one
// queue, so at most one response per broker is in memory. Lives on: the worker's loop.
#pragma once

#include "ingest/topic/kafka_client.h"
#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

class KafkaSamples {
 public:
  // A consumer has one position per partition, so nothing else may fetch with `client`.
  KafkaSamples(Worker& worker, const KafkaClient& client);

  // Returns the checksum of each of these records that exists. A topic may have one call at a time.
  async::Task<Result<PartitionChecksums>> read(rd_kafka_topic_s* topic, PartitionOffsets offsets);

 private:
  struct Request {
    PartitionOffsets open = {};
    Result<PartitionChecksums> found = PartitionChecksums();
  };
  void receive();

  Worker& worker_;
  KafkaHandle<rd_kafka_queue_s> queue_;
  std::map<rd_kafka_topic_s*, Request> requests_;
};

}  // namespace strom::ingest::topic

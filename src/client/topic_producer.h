// Appends single records to a Kafka topic through the native protocol. Applications use a Kafka producer.
// Lives on: the connection's loop. Format: docs/formats/kafka.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"
#include "model/table_info.h"

namespace strom::client {

struct TopicRecord {
  struct Header {
    std::string key;
    std::optional<Buffer> value;
  };

  std::optional<Buffer> key = std::nullopt;
  std::optional<Buffer> value = std::nullopt;  // absent for a tombstone
  std::vector<Header> headers = {};
  // By default, partition_of_key() chooses it, and for a record without a key chance.
  std::optional<int32_t> partition = std::nullopt;
};

struct ProducedRecord {
  int32_t partition = 0;
  model::Offset offset{0};
};

// Returns the partition that the default partitioner of Apache Kafka's producer chooses.
int32_t partition_of_key(ByteView key, int32_t partitions);

// Returns once all in-sync replicas have the record. As with a producer without idempotence, a change of the
// leader may duplicate it. kInvalidTable unless the table is a topic; kInvalidConfig if the topic refuses the
// record or lacks the partition.
async::Task<Result<ProducedRecord>> produce_record(Connection& connection, model::TableInfo table,
                                                   TopicRecord record, async::Deadline deadline);

}  // namespace strom::client

// PartitionErrors: turns the error of one partition into the code of its response. Most of Kafka's responses
// have no field for a message, so it logs those that an operator needs. Lives on: one shard.
#pragma once

#include "base/log_gate.h"
#include "server/kafka/kafka_call.h"

namespace strom::server {

class PartitionErrors {
 public:
  // Requests before `storage_error_version` do not know KAFKA_STORAGE_ERROR, and get another retriable code.
  PartitionErrors(KafkaShard& shard, kafka::ApiKey key, int16_t storage_error_version);

  kafka::Code report(const KafkaCall& call, std::string_view topic, int32_t partition, const Error& error);

 private:
  const int16_t storage_error_version_;
  const Counter count_;
  LogGate logged_;
};

}  // namespace strom::server

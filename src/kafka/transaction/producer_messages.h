// The messages of transactional producers: AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct NamedPartitions {
  std::string name = {};
  std::vector<int32_t> partitions = {};
  void fields(Codec& c) { c(name, partitions); }
};

struct NamedPartitionErrors {
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    void fields(Codec& c) { c(index, error); }
  };
  std::string name = {};
  std::vector<Partition> partitions = {};
  void fields(Codec& c) { c(name, partitions); }
};

// Later versions are for Kafka's brokers.
struct AddPartitionsToTxnRequest {
  static constexpr ApiKey kKey = ApiKey::kAddPartitionsToTxn;
  std::string transactional_id = {};
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  std::vector<NamedPartitions> topics = {};

  void fields(Codec& c) { c(transactional_id, producer_id, producer_epoch, topics); }
};

struct AddPartitionsToTxnResponse {
  int32_t throttle_ms = 0;
  std::vector<NamedPartitionErrors> topics = {};

  void fields(Codec& c) { c(throttle_ms, topics); }
};

struct AddOffsetsToTxnRequest {
  static constexpr ApiKey kKey = ApiKey::kAddOffsetsToTxn;
  std::string transactional_id = {};
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  std::string group = {};

  void fields(Codec& c) { c(transactional_id, producer_id, producer_epoch, group); }
};

struct AddOffsetsToTxnResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;

  void fields(Codec& c) { c(throttle_ms, error); }
};

struct EndTxnRequest {
  static constexpr ApiKey kKey = ApiKey::kEndTxn;
  std::string transactional_id = {};
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  bool commits = false;

  void fields(Codec& c) { c(transactional_id, producer_id, producer_epoch, commits); }
};

struct EndTxnResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  void fields(Codec& c) {
    c(throttle_ms, error);
    if (c.since(5)) c(producer_id, producer_epoch);
  }
};

}  // namespace strom::kafka

// The messages of kafka-transactions.sh: DescribeTransactions, ListTransactions, DescribeProducers and
// WriteTxnMarkers.
#pragma once

#include "kafka/transaction/producer_messages.h"

namespace strom::kafka {

struct DescribeTransactionsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeTransactions;
  std::vector<std::string> ids = {};

  void fields(Codec& c) { c(ids); }
};

struct DescribeTransactionsResponse {
  struct Transaction {
    Code error = Code::kNone;
    std::string id = {};
    std::string state = {};
    int32_t timeout_ms = 0;
    int64_t start_ms = 0;
    int64_t producer_id = 0;
    int16_t producer_epoch = 0;
    std::vector<NamedPartitions> topics = {};
    void fields(Codec& c) { c(error, id, state, timeout_ms, start_ms, producer_id, producer_epoch, topics); }
  };
  int32_t throttle_ms = 0;
  std::vector<Transaction> transactions = {};

  void fields(Codec& c) { c(throttle_ms, transactions); }
};

struct ListTransactionsRequest {
  static constexpr ApiKey kKey = ApiKey::kListTransactions;
  std::vector<std::string> states = {};
  std::vector<int64_t> producer_ids = {};
  int64_t longer_than_ms = -1;

  void fields(Codec& c) {
    c(states, producer_ids);
    if (c.since(1)) c(longer_than_ms);
  }
};

struct ListTransactionsResponse {
  struct Transaction {
    std::string id = {};
    int64_t producer_id = -1;
    std::string state = {};
    void fields(Codec& c) { c(id, producer_id, state); }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::vector<std::string> unknown_states = {};
  std::vector<Transaction> transactions = {};

  void fields(Codec& c) { c(throttle_ms, error, unknown_states, transactions); }
};

struct DescribeProducersRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeProducers;
  std::vector<NamedPartitions> topics = {};

  void fields(Codec& c) { c(topics); }
};

struct DescribeProducersResponse {
  struct Producer {
    int64_t id = -1;
    int32_t epoch = -1;
    int32_t last_sequence = -1;
    int64_t last_timestamp = -1;
    int32_t coordinator_epoch = -1;
    int64_t open_from = -1;
    void fields(Codec& c) { c(id, epoch, last_sequence, last_timestamp, coordinator_epoch, open_from); }
  };
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    std::vector<Producer> producers = {};
    void fields(Codec& c) { c(index, error, message, producers); }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics = {};

  void fields(Codec& c) { c(throttle_ms, topics); }
};

struct WriteTxnMarkersRequest {
  static constexpr ApiKey kKey = ApiKey::kWriteTxnMarkers;
  struct Marker {
    int64_t producer_id = -1;
    int16_t producer_epoch = -1;
    bool commits = false;
    std::vector<NamedPartitions> topics = {};
    int32_t coordinator_epoch = 0;
    void fields(Codec& c) { c(producer_id, producer_epoch, commits, topics, coordinator_epoch); }
  };
  std::vector<Marker> markers = {};

  void fields(Codec& c) { c(markers); }
};

struct WriteTxnMarkersResponse {
  struct Marker {
    int64_t producer_id = -1;
    std::vector<NamedPartitionErrors> topics = {};
    void fields(Codec& c) { c(producer_id, topics); }
  };
  std::vector<Marker> markers = {};

  void fields(Codec& c) { c(markers); }
};

}  // namespace strom::kafka

// The messages of the consumer protocol of KIP-848: ConsumerGroupHeartbeat and ConsumerGroupDescribe.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct ConsumerGroupHeartbeatRequest {
  static constexpr ApiKey kKey = ApiKey::kConsumerGroupHeartbeat;
  struct Owned {
    Uuid topic = {};
    std::vector<int32_t> partitions = {};
    void fields(Codec& c) { c(topic, partitions); }
  };
  std::string group = {};
  std::string member = {};
  int32_t epoch = 0;
  std::optional<std::string> instance = std::nullopt;
  std::optional<std::string> rack = std::nullopt;
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<std::string>> topics = std::nullopt;
  std::optional<std::string> topic_pattern = std::nullopt;
  std::optional<std::string> assignor = std::nullopt;
  std::optional<std::vector<Owned>> owned = std::nullopt;

  void fields(Codec& c) {
    c(group, member, epoch, instance, rack, rebalance_timeout_ms, topics);
    if (c.since(1)) c(topic_pattern);
    c(assignor, owned);
  }
};

struct HeartbeatAssignment {
  std::vector<ConsumerGroupHeartbeatRequest::Owned> topics = {};
  void fields(Codec& c) { c(topics); }
};

struct ConsumerGroupHeartbeatResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::optional<std::string> member = std::nullopt;
  int32_t epoch = 0;
  int32_t interval_ms = 0;
  std::optional<HeartbeatAssignment> assignment = std::nullopt;

  void fields(Codec& c) { c(throttle_ms, error, message, member, epoch, interval_ms, assignment); }
};

struct ConsumerGroupDescribeRequest {
  static constexpr ApiKey kKey = ApiKey::kConsumerGroupDescribe;
  std::vector<std::string> groups = {};
  bool include_operations = false;

  void fields(Codec& c) { c(groups, include_operations); }
};

struct ConsumerGroupDescribeResponse {
  struct Topic {
    Uuid id = {};
    std::string name = {};
    std::vector<int32_t> partitions = {};
    void fields(Codec& c) { c(id, name, partitions); }
  };
  struct Assignment {
    std::vector<Topic> topics = {};
    void fields(Codec& c) { c(topics); }
  };
  struct Member {
    std::string id = {};
    std::optional<std::string> instance = std::nullopt;
    std::optional<std::string> rack = std::nullopt;
    int32_t epoch = 0;
    std::string client_id = {};
    std::string client_host = {};
    std::vector<std::string> topics = {};
    std::optional<std::string> topic_pattern = std::nullopt;
    Assignment assignment = {};
    Assignment target = {};
    int8_t type = 1;  // It uses the consumer protocol.
    void fields(Codec& c) {
      c(id, instance, rack, epoch, client_id, client_host, topics, topic_pattern, assignment, target);
      if (c.since(1)) c(type);
    }
  };
  struct Group {
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    std::string id = {};
    std::string state = {};
    int32_t epoch = 0;
    int32_t assignment_epoch = 0;
    std::string assignor = {};
    std::vector<Member> members = {};
    int32_t operations = INT32_MIN;  // one bit per authorized operation; the default means "not requested"
    void fields(Codec& c) {
      c(error, message, id, state, epoch, assignment_epoch, assignor, members, operations);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups = {};

  void fields(Codec& c) { c(throttle_ms, groups); }
};

}  // namespace strom::kafka

// The messages about a group's offsets: OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

// The outcome of a commit or deletion for the partitions of one topic.
struct TopicOutcome {
  struct Partition {
    int32_t index = 0;
    Code error = Code::kNone;
    void fields(Codec& c) { c(index, error); }
  };
  std::string name = {};
  std::vector<Partition> partitions = {};
  void fields(Codec& c) { c(name, partitions); }
};

struct OffsetCommitRequest {
  static constexpr ApiKey kKey = ApiKey::kOffsetCommit;
  struct Partition {
    int32_t index = 0;
    int64_t offset = 0;
    int32_t leader_epoch = -1;
    std::optional<std::string> metadata = std::nullopt;
    void fields(Codec& c) {
      c(index, offset);
      if (c.since(6)) c(leader_epoch);
      c(metadata);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  std::string group = {};
  int32_t generation = -1;
  std::string member = {};
  std::optional<std::string> instance = std::nullopt;
  int64_t retention_ms = -1;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    c(group, generation, member);
    if (c.since(7)) c(instance);
    if (c.until(4)) c(retention_ms);
    c(topics);
  }
};

struct OffsetCommitResponse {
  int32_t throttle_ms = 0;
  std::vector<TopicOutcome> topics = {};

  void fields(Codec& c) {
    if (c.since(3)) c(throttle_ms);
    c(topics);
  }
};

struct TxnOffsetCommitRequest {
  static constexpr ApiKey kKey = ApiKey::kTxnOffsetCommit;
  struct Partition : OffsetCommitRequest::Partition {
    void fields(Codec& c) {
      c(index, offset);
      if (c.since(2)) c(leader_epoch);
      c(metadata);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  std::string transactional_id = {};
  std::string group = {};
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t generation = -1;
  std::string member = {};
  std::optional<std::string> instance = std::nullopt;
  std::vector<Topic> topics = {};

  void fields(Codec& c) {
    c(transactional_id, group, producer_id, producer_epoch);
    if (c.since(3)) c(generation, member, instance);
    c(topics);
  }
};

struct TxnOffsetCommitResponse {
  int32_t throttle_ms = 0;
  std::vector<TopicOutcome> topics = {};

  void fields(Codec& c) { c(throttle_ms, topics); }
};

struct OffsetFetchRequest {
  static constexpr ApiKey kKey = ApiKey::kOffsetFetch;
  struct Topic {
    std::string name = {};
    std::vector<int32_t> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  struct Group {
    std::string id = {};
    std::optional<std::vector<Topic>> topics = std::nullopt;  // null selects all
    std::optional<std::string> member = std::nullopt;
    int32_t member_epoch = -1;
    void fields(Codec& c) {
      c(id);
      if (c.since(9)) c(member, member_epoch);
      c(topics);
    }
  };
  std::vector<Group> groups = {};  // exactly one before version 8
  bool require_stable = false;

  void fields(Codec& c) {
    if (c.since(8)) return c(groups, require_stable);
    groups.resize(1);
    groups[0].fields(c);
    if (c.since(7)) c(require_stable);
  }
};

struct OffsetFetchResponse {
  struct Partition {
    int32_t index = 0;
    int64_t offset = -1;
    int32_t leader_epoch = -1;
    std::string metadata = {};
    Code error = Code::kNone;
    void fields(Codec& c) {
      c(index, offset);
      if (c.since(5)) c(leader_epoch);
      c(metadata, error);
    }
  };
  struct Topic {
    std::string name = {};
    std::vector<Partition> partitions = {};
    void fields(Codec& c) { c(name, partitions); }
  };
  struct Group {
    std::string id = {};
    std::vector<Topic> topics = {};
    Code error = Code::kNone;
    void fields(Codec& c) { c(id, topics, error); }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups = {};  // exactly one before version 8

  void fields(Codec& c) {
    if (c.since(3)) c(throttle_ms);
    if (c.since(8)) return c(groups);
    groups.resize(1);
    c(groups[0].topics);
    if (c.since(2)) c(groups[0].error);
  }
};

struct OffsetDeleteRequest {
  static constexpr ApiKey kKey = ApiKey::kOffsetDelete;
  // A partition is a struct of one integer on the wire, which has the same bytes in this version.
  using Topic = OffsetFetchRequest::Topic;
  std::string group = {};
  std::vector<Topic> topics = {};

  void fields(Codec& c) { c(group, topics); }
};

struct OffsetDeleteResponse {
  Code error = Code::kNone;
  int32_t throttle_ms = 0;
  std::vector<TopicOutcome> topics = {};

  void fields(Codec& c) { c(error, throttle_ms, topics); }
};

}  // namespace strom::kafka

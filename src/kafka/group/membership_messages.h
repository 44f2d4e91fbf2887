// The messages of group members: FindCoordinator, JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct FindCoordinatorRequest {
  static constexpr ApiKey kKey = ApiKey::kFindCoordinator;
  static constexpr int8_t kGroup = 0;
  static constexpr int8_t kTransaction = 1;
  int8_t key_type = kGroup;
  std::vector<std::string> keys = {};  // exactly one before version 4

  void fields(Codec& c) {
    if (c.since(4)) return c(key_type, keys);
    keys.resize(1);
    c(keys[0]);
    if (c.since(1)) c(key_type);
  }
};

struct FindCoordinatorResponse {
  struct Coordinator {
    std::string key = {};
    int32_t node = -1;
    std::string host = {};
    int32_t port = -1;
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) { c(key, node, host, port, error, message); }
  };
  int32_t throttle_ms = 0;
  std::vector<Coordinator> coordinators = {};  // exactly one before version 4

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    if (c.since(4)) return c(coordinators);
    coordinators.resize(1);
    Coordinator& only = coordinators[0];
    c(only.error);
    if (c.since(1)) c(only.message);
    c(only.node, only.host, only.port);
  }
};

struct JoinGroupRequest {
  static constexpr ApiKey kKey = ApiKey::kJoinGroup;
  struct Protocol {
    std::string name = {};
    Slice metadata = {};
    void fields(Codec& c) { c(name, metadata); }
  };
  std::string group = {};
  int32_t session_timeout_ms = 0;
  int32_t rebalance_timeout_ms = -1;
  std::string member = {};
  std::optional<std::string> instance = std::nullopt;
  std::string protocol_type = {};
  std::vector<Protocol> protocols = {};
  std::optional<std::string> reason = std::nullopt;

  void fields(Codec& c) {
    c(group, session_timeout_ms);
    if (c.since(1)) c(rebalance_timeout_ms);
    c(member);
    if (c.since(5)) c(instance);
    c(protocol_type, protocols);
    if (c.since(8)) c(reason);
  }
};

struct JoinGroupResponse {
  struct Member {
    std::string id = {};
    std::optional<std::string> instance = std::nullopt;
    Slice metadata = {};
    void fields(Codec& c) {
      c(id);
      if (c.since(5)) c(instance);
      c(metadata);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  int32_t generation = -1;
  std::optional<std::string> protocol_type = std::nullopt;
  std::string protocol = {};
  std::string leader = {};
  bool skip_assignment = false;
  std::string member = {};
  std::vector<Member> members = {};

  void fields(Codec& c) {
    if (c.since(2)) c(throttle_ms);
    c(error, generation);
    if (c.since(7)) c(protocol_type);
    c(protocol, leader);
    if (c.since(9)) c(skip_assignment);
    c(member, members);
  }
};

struct SyncGroupRequest {
  static constexpr ApiKey kKey = ApiKey::kSyncGroup;
  struct Assignment {
    std::string member = {};
    Slice bytes = {};
    void fields(Codec& c) { c(member, bytes); }
  };
  std::string group = {};
  int32_t generation = -1;
  std::string member = {};
  std::optional<std::string> instance = std::nullopt;
  std::optional<std::string> protocol_type = std::nullopt;
  std::optional<std::string> protocol = std::nullopt;
  std::vector<Assignment> assignments = {};

  void fields(Codec& c) {
    c(group, generation, member);
    if (c.since(3)) c(instance);
    if (c.since(5)) c(protocol_type, protocol);
    c(assignments);
  }
};

struct SyncGroupResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> protocol_type = std::nullopt;
  std::optional<std::string> protocol = std::nullopt;
  Slice assignment = {};

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    c(error);
    if (c.since(5)) c(protocol_type, protocol);
    c(assignment);
  }
};

struct HeartbeatRequest {
  static constexpr ApiKey kKey = ApiKey::kHeartbeat;
  std::string group = {};
  int32_t generation = -1;
  std::string member = {};
  std::optional<std::string> instance = std::nullopt;

  void fields(Codec& c) {
    c(group, generation, member);
    if (c.since(3)) c(instance);
  }
};

struct HeartbeatResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    c(error);
  }
};

struct LeaveGroupRequest {
  static constexpr ApiKey kKey = ApiKey::kLeaveGroup;
  struct Member {
    std::string id = {};
    std::optional<std::string> instance = std::nullopt;
    std::optional<std::string> reason = std::nullopt;
    void fields(Codec& c) {
      c(id, instance);
      if (c.since(5)) c(reason);
    }
  };
  std::string group = {};
  std::vector<Member> members = {};  // exactly one before version 3

  void fields(Codec& c) {
    if (c.since(3)) return c(group, members);
    members.resize(1);
    c(group, members[0].id);
  }
};

struct LeaveGroupResponse {
  struct Member {
    std::string id = {};
    std::optional<std::string> instance = std::nullopt;
    Code error = Code::kNone;
    void fields(Codec& c) { c(id, instance, error); }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::vector<Member> members = {};

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    c(error);
    if (c.since(3)) c(members);
  }
};

}  // namespace strom::kafka

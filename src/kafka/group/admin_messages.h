// The messages that administer groups: DescribeGroups, ListGroups and DeleteGroups.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct DescribeGroupsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeGroups;
  std::vector<std::string> groups = {};
  bool include_operations = false;

  void fields(Codec& c) {
    c(groups);
    if (c.since(3)) c(include_operations);
  }
};

struct DescribeGroupsResponse {
  struct Member {
    std::string id = {};
    std::optional<std::string> instance = std::nullopt;
    std::string client_id = {};
    std::string client_host = {};
    Slice metadata = {};
    Slice assignment = {};
    void fields(Codec& c) {
      c(id);
      if (c.since(4)) c(instance);
      c(client_id, client_host, metadata, assignment);
    }
  };
  struct Group {
    Code error = Code::kNone;
    std::string id = {};
    std::string state = {};
    std::string protocol_type = {};
    std::string protocol = {};
    std::vector<Member> members = {};
    int32_t operations = INT32_MIN;  // one bit per authorized operation; the default means "not requested"
    void fields(Codec& c) {
      c(error, id, state, protocol_type, protocol, members);
      if (c.since(3)) c(operations);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups = {};

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    c(groups);
  }
};

struct ListGroupsRequest {
  static constexpr ApiKey kKey = ApiKey::kListGroups;
  // An empty filter selects all groups.
  std::vector<std::string> states = {};
  std::vector<std::string> types = {};

  void fields(Codec& c) {
    if (c.since(4)) c(states);
    if (c.since(5)) c(types);
  }
};

struct ListGroupsResponse {
  struct Group {
    std::string id = {};
    std::string protocol_type = {};
    std::string state = {};
    std::string type = {};
    void fields(Codec& c) {
      c(id, protocol_type);
      if (c.since(4)) c(state);
      if (c.since(5)) c(type);
    }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::vector<Group> groups = {};

  void fields(Codec& c) {
    if (c.since(1)) c(throttle_ms);
    c(error, groups);
  }
};

struct DeleteGroupsRequest {
  static constexpr ApiKey kKey = ApiKey::kDeleteGroups;
  std::vector<std::string> groups = {};

  void fields(Codec& c) { c(groups); }
};

struct DeleteGroupsResponse {
  struct Group {
    std::string id = {};
    Code error = Code::kNone;
    void fields(Codec& c) { c(id, error); }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups = {};

  void fields(Codec& c) { c(throttle_ms, groups); }
};

}  // namespace strom::kafka

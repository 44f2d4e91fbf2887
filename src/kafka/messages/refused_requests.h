// The requests about what Strom does not have: delegation tokens, KRaft's quorum and its feature levels.
// Their responses have only the fields of an error.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

// Nothing in these requests changes the response, so they are not decoded.
struct DescribeDelegationTokenResponse {
  Code error = Code::kNone;
  std::vector<int8_t> tokens = {};  // always empty
  int32_t throttle_ms = 0;

  void fields(Codec& c) { c(error, tokens, throttle_ms); }
};

struct CreateDelegationTokenResponse {
  Code error = Code::kNone;
  std::string principal_type = {};  // of the owner, and of the requester
  std::string principal_name = {};
  int64_t no_time = -1;
  std::string token = {};
  Slice hmac = {};
  int32_t throttle_ms = 0;

  void fields(Codec& c) {
    c(error, principal_type, principal_name);
    if (c.since(3)) c(principal_type, principal_name);
    c(no_time, no_time, no_time, token, hmac, throttle_ms);
  }
};

// The response to RenewDelegationToken and to ExpireDelegationToken.
struct TokenExpiryResponse {
  Code error = Code::kNone;
  int64_t expiry_ms = -1;
  int32_t throttle_ms = 0;

  void fields(Codec& c) { c(error, expiry_ms, throttle_ms); }
};

struct DescribeQuorumResponse {
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::vector<int8_t> topics = {};  // always empty
  std::vector<int8_t> nodes = {};   // always empty

  void fields(Codec& c) {
    c(error);
    if (c.since(2)) c(message);
    c(topics);
    if (c.since(2)) c(nodes);
  }
};

struct UpdateFeaturesResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::vector<int8_t> features = {};  // always empty

  void fields(Codec& c) {
    c(throttle_ms, error, message);
    if (c.until(1)) c(features);
  }
};

}  // namespace strom::kafka

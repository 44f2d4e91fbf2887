// SaslHandshake and SaslAuthenticate: the choice of a mechanism, and its tokens.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct SaslHandshakeRequest {
  static constexpr ApiKey kKey = ApiKey::kSaslHandshake;
  std::string mechanism = {};
  void fields(Codec& c) { c(mechanism); }
};

struct SaslHandshakeResponse {
  Code error = Code::kNone;
  std::vector<std::string> mechanisms = {};
  void fields(Codec& c) { c(error, mechanisms); }
};

struct SaslAuthenticateRequest {
  static constexpr ApiKey kKey = ApiKey::kSaslAuthenticate;
  Slice token = {};
  void fields(Codec& c) { c(token); }
};

struct SaslAuthenticateResponse {
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  Slice token = {};
  int64_t session_lifetime_ms = 0;  // 0: the client never logs in again
  void fields(Codec& c) {
    c(error, message, token);
    if (c.since(1)) c(session_lifetime_ms);
  }
};

}  // namespace strom::kafka

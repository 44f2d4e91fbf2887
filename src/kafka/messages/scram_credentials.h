// DescribeUserScramCredentials and AlterUserScramCredentials.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

inline constexpr int8_t kScramSha256Mechanism = 1;
inline constexpr int8_t kScramSha512Mechanism = 2;

struct DescribeUserScramCredentialsRequest {
  static constexpr ApiKey kKey = ApiKey::kDescribeUserScramCredentials;
  struct User {
    std::string name = {};
    void fields(Codec& c) { c(name); }
  };
  std::optional<std::vector<User>> users = std::nullopt;  // null or empty: all

  void fields(Codec& c) { c(users); }
};

struct DescribeUserScramCredentialsResponse {
  struct Credential {
    int8_t mechanism = 0;
    int32_t iterations = 0;
    void fields(Codec& c) { c(mechanism, iterations); }
  };
  struct User {
    std::string name = {};
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    std::vector<Credential> credentials = {};
    void fields(Codec& c) { c(name, error, message, credentials); }
  };
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  std::optional<std::string> message = std::nullopt;
  std::vector<User> users = {};

  void fields(Codec& c) { c(throttle_ms, error, message, users); }
};

struct AlterUserScramCredentialsRequest {
  static constexpr ApiKey kKey = ApiKey::kAlterUserScramCredentials;
  struct Deletion {
    std::string name = {};
    int8_t mechanism = 0;
    void fields(Codec& c) { c(name, mechanism); }
  };
  struct Upsertion {
    std::string name = {};
    int8_t mechanism = 0;
    int32_t iterations = 0;
    Slice salt = {};
    Slice salted_password = {};
    void fields(Codec& c) { c(name, mechanism, iterations, salt, salted_password); }
  };
  std::vector<Deletion> deletions = {};
  std::vector<Upsertion> upsertions = {};

  void fields(Codec& c) { c(deletions, upsertions); }
};

struct AlterUserScramCredentialsResponse {
  struct User {
    std::string name = {};
    Code error = Code::kNone;
    std::optional<std::string> message = std::nullopt;
    void fields(Codec& c) { c(name, error, message); }
  };
  int32_t throttle_ms = 0;
  std::vector<User> users = {};

  void fields(Codec& c) { c(throttle_ms, users); }
};

}  // namespace strom::kafka

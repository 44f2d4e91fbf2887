// What the schema registry's REST routes and its request handlers share: limits, settings and Confluent's
// error codes. Values only; any thread. Format: docs/formats/schema-registry.md.
#pragma once

#include <array>
#include <charconv>
#include <string_view>

#include "base/result.h"

namespace strom::model {

inline constexpr size_t kMaxSubjectBytes = 512;
inline constexpr size_t kMaxRegistrySchemaBytes = 256 << 10;
inline constexpr size_t kMaxVersionsOfSubject = 1'000;
inline constexpr int kMaxSchemaReferences = 100;
inline constexpr int32_t kLatestVersion = -1;

// The first of each is the default.
inline constexpr std::array<std::string_view, 3> kSchemaTypes = {"AVRO", "JSON", "PROTOBUF"};
inline constexpr std::array<std::string_view, 7> kCompatibilityLevels = {
    "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"};
inline constexpr std::array<std::string_view, 4> kRegistryModes = {"READWRITE", "READONLY",
                                                                   "READONLY_OVERRIDE", "IMPORT"};

// Whether a rule set, as JSON, has a rule that a reader must apply to get the producer's values, such as
// encryption.
bool has_decoding_rules(std::string_view rule_set);
inline constexpr std::string_view kDecodingRulesProblem =
    "its rules transform values when they are read, which is not supported";

// The first three digits are the HTTP status.
enum class RegistryCode : int32_t {
  kBadRequest = 400,
  kIncompatible = 409,
  kBodyTooLarge = 413,
  kUnsupportedMediaType = 415,
  kForbidden = 40301,
  kSubjectNotFound = 40401,
  kVersionNotFound = 40402,
  kSchemaNotFound = 40403,
  kSubjectSoftDeleted = 40404,
  kSubjectNotSoftDeleted = 40405,
  kVersionSoftDeleted = 40406,
  kVersionNotSoftDeleted = 40407,
  kNoSubjectCompatibility = 40408,
  kNoSubjectMode = 40409,
  kInvalidSchema = 42201,
  kInvalidVersion = 42202,
  kInvalidCompatibility = 42203,
  kInvalidMode = 42204,
  kNotPermitted = 42205,
  kReferenced = 42206,
  kInvalidSubject = 42208,
  kSchemaTooLarge = 42209,
  kStoreFailed = 50001,
  kTimeout = 50002,
};

// The protocol has only Fluss's error codes, so this returns kInvalidConfig with a message that starts with
// "[CODE] ".
template <class... Args>
Error registry_error(RegistryCode code, fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kInvalidConfig, "[{}] {}", static_cast<int32_t>(code),
                    fmt::format(format, std::forward<Args>(args)...));
}

struct RegistryFailure {
  int32_t code = 0;
  std::string message;
};

// Undoes registry_error(), and gives any other error the nearest code.
inline RegistryFailure registry_failure(const Error& error) {
  const std::string& text = error.message;
  if (const size_t end = text.find("] ");
      error.code == ErrorCode::kInvalidConfig && text.starts_with('[') && end != std::string::npos) {
    int32_t code = 0;
    if (std::from_chars(&text[1], &text[end], code).ptr == &text[end]) return {code, text.substr(end + 2)};
  }
  const RegistryCode code = error.code == ErrorCode::kAuthorization    ? RegistryCode::kForbidden
                            : error.code == ErrorCode::kRequestTimeOut ? RegistryCode::kTimeout
                                                                       : RegistryCode::kStoreFailed;
  return {static_cast<int32_t>(code), text};
}

}  // namespace strom::model

// The parts of Config::from() for the stores other than S3, and what they share with it. Pure.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>

#include "objectstore/config.h"

namespace strom::objectstore {

// Sets the endpoints, the login and the client tokens of `config.kind`, which is not S3. kInvalidConfig.
Status configure_cloud(Config& config, const Options& options, const Environment& environment);
// Its part for Azure, in config_azure.cc.
Status configure_azure(Config& config, const Options& options, const Environment& environment);

inline std::string first_set(std::initializer_list<std::string> values) {
  const auto* found = std::ranges::find_if(values, [](const std::string& value) { return !value.empty(); });
  return found == values.end() ? std::string() : *found;
}

template <class T>
Result<T> of_option(std::string_view key, Result<T> result) {
  if (result.ok()) return result;
  return make_error(ErrorCode::kInvalidConfig, "{}: {}", key, result.error().message);
}

// `reason` is a literal.
inline void withhold_tokens(Config& config, std::string_view reason) {
  if (config.client_tokens) config.without_tokens = reason;
  config.client_tokens = false;
}

}  // namespace strom::objectstore

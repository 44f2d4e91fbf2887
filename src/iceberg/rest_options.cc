#include "iceberg/rest_options.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "base/strings.h"
#include "iceberg/options.h"
#include "model/store_option_names.h"
#include "model/store_settings.h"

namespace strom::iceberg {
namespace {

constexpr int64_t kMostRetries = 100;

constexpr auto kRemoteOptions = std::to_array<std::string_view>({"uri",
                                                                 "prefix",
                                                                 "token",
                                                                 "credential",
                                                                 "oauth2-server-uri",
                                                                 "scope",
                                                                 "audience",
                                                                 "resource",
                                                                 "rest.signing-name",
                                                                 "rest.signing-region",
                                                                 kMaxRetriesOption,
                                                                 "scan-planning-mode",
                                                                 "client.region",
                                                                 kRefreshEndpointOption,
                                                                 "s3.region",
                                                                 "s3.endpoint",
                                                                 "s3.path-style-access",
                                                                 "s3.remote-signing-enabled",
                                                                 "gcs.service.host",
                                                                 "oss.endpoint",
                                                                 "nessie.is-nessie-catalog"});

bool is_header_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("!#$%&'*+-.^_`|~").contains(c);
  });
}

bool is_same_option(const std::string& one, const std::string& other) {
  return one == other || (one.starts_with(kHeaderPrefix) && to_lower(one) == to_lower(other));
}

// Whether the option belongs to temporary credentials.
bool is_vended_part(std::string_view key) {
  constexpr auto kParts = std::to_array<std::string_view>(
      {kAccessKeyOption, "s3.secret-access-key", "s3.session-token", "gcs.oauth2.token",
       "client.access-key-id", "client.access-key-secret", "client.security-token"});
  return is_expiry_option(key) || key.starts_with("adls.sas-token") || std::ranges::count(kParts, key) > 0;
}

}  // namespace

bool is_expiry_option(std::string_view key) {
  return key == kKeyExpiryOption || key == "gcs.oauth2.token-expires-at" ||
         key == "client.security-token-expires-at-ms" || key.starts_with("adls.sas-token-expires-at-ms");
}

bool is_enabled(const model::Properties& options, std::string_view key) {
  return to_lower(setting_or(options, key)) == "true";
}

bool uses_sigv4(const model::Properties& options) {
  return is_enabled(options, "rest.sigv4-enabled") ||
         to_lower(setting_or(options, "rest.auth.type")) == "sigv4";
}

bool has_store_keys(const model::Properties& options) {
  const model::Properties own = model::own_store_settings(options);
  return !setting_or(own, "s3.access-key").empty() ||
         std::ranges::any_of(kObjectStores, [&](const ObjectStore& store) {
           return model::has_store_login(own, store.kind);
         });
}

const std::string* delegation_header(const model::Properties& options) {
  const auto found = std::ranges::find_if(
      options, [](const auto& entry) { return is_same_option(entry.first, kDelegationOption); });
  return found == options.end() ? nullptr : &found->second;
}

bool declines_delegation(const model::Properties& options) {
  const std::string* header = delegation_header(options);
  return header != nullptr ? header->empty() : has_store_keys(options);
}

model::Properties without_store_options(const model::Properties& options) {
  constexpr auto kPrefixes = std::to_array<std::string_view>({"s3.", "client.", "adls.", "gcs.", "oss."});
  model::Properties rest;
  for (const auto& [key, value] : options) {
    const auto is_prefix = [&name = key](std::string_view prefix) { return name.starts_with(prefix); };
    if (std::ranges::none_of(kPrefixes, is_prefix)) rest.set(key, value);
  }
  return rest;
}

std::string_view unmet_expectation(std::string_view key, const std::string& value) {
  const std::string word = to_lower(value);
  if ((is_remote_option(key) || key.starts_with("rest.")) &&
      std::ranges::any_of(value, [](unsigned char c) { return std::iscntrl(c) != 0; }))
    return "a value without a control character";
  if (key.starts_with(kHeaderPrefix) && !is_header_name(key.substr(kHeaderPrefix.size())))
    return "the name of an HTTP header after 'header.'";
  if ((key == "uri" || key == "oauth2-server-uri") && !value.starts_with("http://") &&
      !value.starts_with("https://"))
    return "an http or https URL";
  if (key.starts_with("rest.signing-") && value.empty()) return "a value that is not empty";
  if (key == "rest.auth.type" && word != "none" && word != "oauth2" && word != "sigv4")
    return "none, oauth2 or sigv4";
  if ((key == "rest.sigv4-enabled" || key == kTagOption) && word != "true" && word != "false")
    return "true or false";
  if (key == kMaintenanceOption && value != "strom" && value != "catalog") return "strom or catalog";
  if (key == kBaseLocationOption && !value.contains(":/") && !value.starts_with('/'))
    return "a URI such as s3://bucket/prefix";
  if (key == kMaxRetriesOption && (parse_integer(value) < 0 || parse_integer(value) > kMostRetries))
    return "an integer from 0 to 100";
  if (is_expiry_option(key) && parse_integer(value) < 0) return "milliseconds since the epoch";
  return "";
}

Status check_rest_options(const model::Properties& options) {
  for (const auto& [key, value] : options) {
    if (const std::string_view expected = unmet_expectation(key, value); !expected.empty())
      return make_error(ErrorCode::kInvalidConfig, "invalid datalake.iceberg.{}; expected {}", key, expected);
  }
  if (setting_or(options, "rest.access-key-id").empty() !=
      setting_or(options, "rest.secret-access-key").empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "set both datalake.iceberg.rest.access-key-id and "
                      "datalake.iceberg.rest.secret-access-key, or neither");
  }
  if (options.contains("uri")) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "the Iceberg REST catalog needs an http or https URL in datalake.iceberg.uri");
}

bool is_remote_option(std::string_view key) {
  return key.starts_with(kHeaderPrefix) || key.starts_with(kTokenTypePrefix) || is_vended_part(key) ||
         std::ranges::count(kRemoteOptions, key) > 0;
}

model::Properties overlay(const model::Properties& lower, const model::Properties& upper) {
  model::Properties merged;
  const bool has_keys = has_store_keys(upper);
  for (const auto& entry : lower) {
    if (has_keys && is_vended_part(entry.first)) continue;
    const auto replaces = [&](const auto& other) { return is_same_option(entry.first, other.first); };
    if (std::ranges::none_of(upper, replaces)) merged.set(entry.first, entry.second);
  }
  for (const auto& [key, value] : upper) merged.set(key, value);
  return merged;
}

}  // namespace strom::iceberg

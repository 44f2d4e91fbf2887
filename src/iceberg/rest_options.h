// The options of a REST catalog: those that the user sets, and the layers that the catalog adds. Pure; any
// thread. Listed in docs/reference/lakehouse-catalogs.md.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "model/properties.h"
#include "model/store_settings.h"

namespace strom::iceberg {

inline constexpr std::string_view kHeaderPrefix = "header.";
inline constexpr std::string_view kTokenTypePrefix = "urn:ietf:params:oauth:token-type:";
inline constexpr const char* kDelegationOption = "header.X-Iceberg-Access-Delegation";
inline constexpr const char* kAccessKeyOption = "s3.access-key-id";
inline constexpr const char* kKeyExpiryOption = "s3.session-token-expires-at-ms";
inline constexpr const char* kRefreshEndpointOption = "client.refresh-credentials-endpoint";
inline constexpr const char* kMaxRetriesOption = "rest.client.max-retries";
inline constexpr const char* kBaseLocationOption = "strom.base-location";
inline constexpr const char* kMaintenanceOption = "strom.maintenance";
inline constexpr const char* kTagOption = "strom.tag-enabled";

bool is_enabled(const model::Properties& options, std::string_view key);
bool uses_sigv4(const model::Properties& options);
// Whether the option says when temporary credentials expire, in milliseconds since the epoch.
bool is_expiry_option(std::string_view key);
// Whether the options have keys or a token for a store, in any spelling.
bool has_store_keys(const model::Properties& options);

// The value of kDelegationOption in any case of letters, or null.
const std::string* delegation_header(const model::Properties& options);
// Whether the user has chosen their own store settings over the catalog's.
bool declines_delegation(const model::Properties& options);
model::Properties without_store_options(const model::Properties& options);

// Describes the valid values of the option if `value` is not among them, and is empty otherwise.
std::string_view unmet_expectation(std::string_view key, const std::string& value);
// Checks the user's options. kInvalidConfig names the key.
Status check_rest_options(const model::Properties& options);
// Whether a catalog may set the option. It can neither name local files nor choose the process's identity.
bool is_remote_option(std::string_view key);

// `upper` takes precedence, and comes last in the result. Header names ignore case, and a store's keys
// replace all parts of other keys.
model::Properties overlay(const model::Properties& lower, const model::Properties& upper);

}  // namespace strom::iceberg

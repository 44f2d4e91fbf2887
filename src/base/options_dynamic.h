// Which options may be altered while the servers run (ALTER_CLUSTER_CONFIGS), and which values nobody is
// shown. Pure; any thread. Upstream counterparts: server/DynamicServerConfig, server/config/ConfigRedactors.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace strom {

bool is_dynamic_option(std::string_view key);

// kConfig, with what can be done instead, for a key that may not be altered.
Status check_alterable(std::string_view key);

// Whether the values of this key are passwords and the like.
bool is_secret_option(std::string_view key);
// The same, or the value is a URL with a password or a secret parameter.
bool is_secret_setting(std::string_view key, std::string_view value);
// Whether a property of a table or database is shown only to administrators, and left out of lake tables.
bool is_secret_property(std::string_view key, std::string_view value);
// Whether the option decides who can log in, what they may do, or what is audited.
bool is_security_option(std::string_view key);

// "******" for a secret setting, otherwise the value.
std::string redacted_value(std::string_view key, const std::string& value);

// A malformed setting as an error may quote it: without the value, if that may be a secret.
std::string without_secret(std::string_view setting);

}  // namespace strom

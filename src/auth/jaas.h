// JAAS entries as Fluss's configuration has them:
//     org.apache.fluss.security.auth.sasl.plain.PlainLoginModule required user_alice="secret";
// Pure; any thread. Upstream counterpart: security/auth/sasl/jaas/JaasConfig.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::auth {

// The options of the single entry in `text`. kInvalidConfig if it is malformed, or if its module is not a
// PlainLoginModule or ScramLoginModule. Errors give a position, never the text, which holds passwords.
Result<std::map<std::string, std::string>> parse_jaas(std::string_view text);

}  // namespace strom::auth

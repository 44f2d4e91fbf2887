// The strict reading of a request under /api/v2. Every error is kInvalidConfig. Pure; any thread.
#pragma once

#include <string_view>

#include "base/result.h"
#include "http/api/json.h"
#include "http/message.h"

namespace strom::http {

// `valid` is a list of names, separated by spaces. Only `key`, which has one value per column, may be
// repeated.
Status check_parameters(const Request& request, std::string_view valid);

// Returns whether the parameter `bigint` asks for strings.
Result<bool> quotes_bigints(const Request& request);

// Parses the body as a JSON object with no other members than `valid`, and no repeated ones. Numbers keep
// their digits, as in text::parse_json().
Result<Json> parse_body(const Request& request, std::string_view valid);

}  // namespace strom::http

// JSON for metadata files of any origin, without exceptions or unbounded recursion. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "base/result.h"

namespace strom::json {

// kCorruptRecord if the text is not JSON or is nested more than 1,000 levels deep.
Result<nlohmann::json> parse_bounded_json(std::string_view text);
// Replaces bytes that are not UTF-8.
std::string json_text(const nlohmann::json& json, int indent = -1);

}  // namespace strom::json

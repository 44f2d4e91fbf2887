// The stored forms of a schema's metadata and rule set, and of the settings of /config. The REST routes and
// mirrors share them. Errors are a registry_error(). Pure; any thread. Format:
// docs/formats/schema-registry.md.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "base/result.h"

namespace strom::model {

inline constexpr std::array<const char*, 3> kRulePhases = {"migrationRules", "domainRules", "encodingRules"};

// These return JSON in which equal values have the same text, or an empty string if nothing is set.
std::string annotation_text(nlohmann::json object);
Result<std::string> canonical_metadata(const nlohmann::json& metadata);
Result<std::string> canonical_rule_set(const nlohmann::json& rule_set);
// Returns a setting other than the level as it is stored, or null to remove it.
Result<nlohmann::json> canonical_setting(const std::string& name, const nlohmann::json& value);

// Clients send the members of features that they do not use as null, false or empty.
bool is_unset(const nlohmann::json& value);
Error unsupported_member(std::string_view name);

// Returns the `problem` of an imported schema.
std::string undecodable_problem(std::string_view reason);

}  // namespace strom::model

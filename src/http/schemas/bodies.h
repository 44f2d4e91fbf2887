// The JSON bodies of the schema registry's requests. Every error is a model::registry_error(). Pure; any
// thread.
#pragma once

#include <string_view>

#include "base/result.h"
#include "rpc/proto/registry.pb.h"

namespace strom::http::schemas {

// Reads {"schema", "schemaType", "references", "metadata", "ruleSet", "id", "version", "guid", "deleted"}.
// The references have no IDs yet. The text is empty if the body only gives metadata or rules.
Result<proto::PbAddVersion> parse_schema_body(std::string_view text);

// These return the level and the mode in upper case. The coordinator validates them.
Result<proto::PbConfigChange> parse_config_body(std::string_view text);
Result<std::string> parse_mode_body(std::string_view text);

}  // namespace strom::http::schemas

// The JSON bodies of the schema registry's requests. Every error is a model::registry_error(). Pure; any
// thread.
#pragma once

#include <string_view>

#include "base/result.h"
#include "rpc/proto/registry.pb.h"

namespace strom::http::schemas {

// Reads {"schema", "schemaType", "references", "id", "version"}. The references have no IDs yet.
Result<proto::PbAddVersion> parse_schema_body(std::string_view text);

// These return the setting in upper case. It is not empty, and the coordinator validates it.
Result<std::string> parse_compatibility_body(std::string_view body);
Result<std::string> parse_mode_body(std::string_view body);

}  // namespace strom::http::schemas

// The SchemaSource for a registry with Confluent's REST API. Internal to this module. The calls block.
#pragma once

#include "lake/http.h"
#include "registry/schema_source.h"

namespace strom::registry {

inline constexpr std::chrono::seconds kSourceTimeout{10};

Result<std::unique_ptr<SchemaSource>> open_rest_source(SchemaSourceOptions options, lake::HttpClient http);

}  // namespace strom::registry

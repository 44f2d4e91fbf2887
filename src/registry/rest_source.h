// The SchemaSource for a registry with Confluent's REST API. Internal to this module. The calls block.
#pragma once

#include "registry/schema_source.h"
#include "webclient/http.h"

namespace strom::registry {

inline constexpr std::chrono::seconds kSourceTimeout{10};

Result<std::unique_ptr<SchemaSource>> open_rest_source(SchemaSourceOptions options,
                                                       webclient::HttpClient http);

}  // namespace strom::registry

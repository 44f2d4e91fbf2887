// The metadata and the rule set of a schema, and the settings of /config that affect them. The registry
// stores rules and never runs them. Pure; any thread. Format: docs/formats/schema-registry.md.
#pragma once

#include <set>

#include "json/object.h"
#include "rpc/proto/registry.pb.h"

namespace strom::http::schemas {

// Returns the settings other than the level that are in effect for a subject, as an object.
json::Sorted config_in_effect(const proto::ReadRegistryResponse& state);
// Whether the settings add metadata or rules to new versions.
bool adds_annotations(const json::Sorted& config);

// Gives `schema` the metadata and rules of the latest version unless it has its own, and applies the defaults
// and overrides of `config`. `version` replaces the property confluent:version, if there is one.
void inherit_annotations(proto::PbRegistrySchema& schema, const proto::PbRegistrySchema& latest,
                         const json::Sorted& config, std::optional<int32_t> version);

// The property confluent:version counts only if `wanted` has it.
bool has_same_annotations(const proto::PbRegistrySchema& wanted, const proto::PbRegistrySchema& stored,
                          int32_t stored_version);

// Returns a property of the metadata.
std::optional<std::string> metadata_property(const proto::PbRegistrySchema& schema, std::string_view name);
// Returns the names in the property confluent:reserved.
std::set<std::string> reserved_fields(const proto::PbRegistrySchema& schema);

}  // namespace strom::http::schemas

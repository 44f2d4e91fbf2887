// What topic mirrors mean for the registry: which subjects are read-only, and what one entry of
// STROM_IMPORT_SCHEMAS does. Both follow from the stored pipelines, so a promotion or a drop needs no step in
// the registry. Pure; any thread. Format: docs/formats/schema-registry.md.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "rpc/proto/import_schemas.pb.h"
#include "server/schemas/change.h"

namespace strom::server::schemas {

// The pipelines that mirror a registry.
struct Mirrors {
  std::map<std::string, std::string> pipelines = {};  // names by ID
  std::map<std::string, std::string> mirrored = {};   // pipeline IDs by topic, until its promotion
  std::set<std::string> promoted = {};                // topics

  // Fails with a model::registry_error() while only a mirror may change the subject.
  Status check_writable(const Subject& subject) const;
};

struct Import {
  proto::PbImportResult result = {};
  std::optional<Change> change = {};  // absent if there is nothing to commit
};

// In a dry run, the references need not exist.
Import plan_import(const Catalog& catalog, const Mirrors& mirrors, const proto::ImportSchemasRequest& request,
                   const proto::PbImportEntry& entry);
// `owner` describes what the entry's ID belongs to.
Import id_conflict(const proto::PbImportEntry& entry, std::string_view owner);
// Returns a response without results.
proto::ImportSchemasResponse room_in(const Catalog& catalog);

}  // namespace strom::server::schemas

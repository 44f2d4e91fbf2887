// Decides what a STROM_ALTER_REGISTRY request does to the catalog. It does not look into a schema's text,
// which the sender has checked. Pure; any thread.
#pragma once

#include <optional>

#include "server/schemas/catalog.h"

namespace strom::server::schemas {

// Stands for the ID of a new schema until one is claimed.
inline constexpr int32_t kUnclaimedId = 0;

inline constexpr size_t kMaxSubjects = 10'000;
inline constexpr size_t kMaxVersions = 50'000;
inline constexpr size_t kMaxCatalogBytes = 64 << 20;

struct Change {
  Subject subject;                            // as it will be, except for its modification time
  std::optional<Schema> added = {};           // if the catalog lacks the schema of a new version
  std::map<int32_t, std::string> freed = {};  // the digests of the schemas that no version will use
  proto::AlterRegistryResponse response = {};

  // Replaces kUnclaimedId.
  void set_claimed_id(int32_t id);
};

// Returns an empty message if the request adds no version.
inline const proto::PbAddVersion& addition_of(const proto::AlterRegistryRequest& request) {
  return request.has_add_annotated() ? request.add_annotated() : request.add();
}

// Fails with a model::registry_error(), or with kInvalidUpdateVersion if the sender must read and check
// again.
Result<Change> plan_change(const Catalog& catalog, const proto::AlterRegistryRequest& request);

// The steps of an import, which ignores modes. They fail with a model::registry_error().
Status plan_version(const Catalog& catalog, const Schema& schema, Version version, Change& change);
Status plan_config(const Catalog& catalog, const proto::PbConfigChange& change, Subject& subject);

}  // namespace strom::server::schemas

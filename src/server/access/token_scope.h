// Which directories of remote storage a principal's S3 token covers while access control is on. Pure. Written
// down in docs/operations/security.md.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coordinator/lake/config.h"
#include "fs/file_system.h"
#include "model/table_info.h"

namespace strom::server {

// What a principal may READ.
struct ReadableData {
  bool everything = false;
  std::vector<std::string> databases = {};
  std::vector<std::shared_ptr<const model::TableInfo>> tables = {};  // granted singly
  std::vector<std::string> lakes = {};                               // See owned_lakes.h.
  // These are the directories of logs and KV snapshots in `databases` that belong to no existing table.
  // Without the list, a token denies the documents of all KV snapshots, which clients do not download. They
  // are the only way to the other files, whose names are random.
  std::optional<std::vector<std::string>> dropped = std::nullopt;
};

struct StorageLayout {
  // `roots` are remote.data.dir and remote.data.dirs.
  static StorageLayout of(std::vector<std::string> roots, const coordinator::LakeConfig& lake);
  // Whether a token for everything reaches this S3 directory.
  bool covers(const std::string& directory) const;
  // Returns the directory that has the name of the table's lake table, whoever owns it. It is empty if no
  // token can be restricted to one.
  std::string lake_directory(const model::TablePath& table, const model::Properties& properties) const;
  // Returns those of a database, each with a final slash.
  std::vector<std::string> lake_directories(const std::string& database) const;

  std::vector<std::string> roots;
  // Empty where the catalog chooses the tables' locations.
  std::string paimon_warehouse = {};
  std::string iceberg_warehouse = {};
};

enum class RemoteLogs { kIncluded, kExcluded };

fs::TokenScope token_scope(const ReadableData& data, const StorageLayout& layout, RemoteLogs logs);

}  // namespace strom::server

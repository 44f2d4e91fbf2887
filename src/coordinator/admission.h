// Admission checks: limits that keep new metadata usable on disk, in ZooKeeper and after a restart. They
// apply to standalone servers too, so that their metadata can move to a cluster. Metadata that already
// exceeds a limit stays usable. Listed in docs/reference/limits.md. Pure; any thread. No upstream
// counterpart.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/result.h"
#include "model/ids.h"
#include "model/registration.h"
#include "model/table_descriptor.h"
#include "model/table_path.h"

namespace strom::coordinator {

// One metadata node. Leaves room for the paths within ZooKeeper's 1 MB transaction limit.
inline constexpr size_t kMaxDocumentBytes = 900'000;

// Fails with `code` if a document of `bytes` exceeds both the limit and its `previous_bytes`.
Status check_document_size(ErrorCode code, std::string_view what, size_t bytes, size_t previous_bytes = 0);

// kInvalidDatabase if the database's directory would collide with an entry of the data directory.
Status check_database_directory(std::string_view name);
// kInvalidDatabase unless the registration can be stored and loaded. `previous` is null for a new database.
Status check_database_limits(std::string_view name, const model::DatabaseRegistration& database,
                             const model::DatabaseRegistration* previous);

// Checks a descriptor that passed validate_table. `previous` is null for a new table. kInvalidConfig for
// options, kBucketMaxNum or kInvalidReplicationFactor for the assignment, kInvalidTable otherwise.
Status check_table_limits(const model::TablePath& path, const model::TableDescriptor& table,
                          const model::TableDescriptor* previous, int32_t max_partitions);
// kInvalidTable if adding columns to the schema could overflow a field ID.
Status check_field_ids(const model::Schema& schema);

// kPartitionSpecInvalid if the partition's directory name would be too long for the file system.
Status check_partition_directory(std::string_view name, model::PartitionId id);

// True if `text` is valid UTF-8 without the characters that ZooKeeper forbids in paths.
bool has_only_znode_characters(std::string_view text);

}  // namespace strom::coordinator

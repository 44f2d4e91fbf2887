// Updates: the changes of one metadata commit. A REST catalog receives them; for a Hadoop catalog we apply
// them to the metadata ourselves. Pure; any thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "iceberg/metadata.h"

namespace strom::iceberg {

struct Updates {
  std::optional<Schema> schema;  // becomes the current one; added unless the table has had its ID
  int32_t last_column_id = 0;    // with `schema`
  StringMap set_properties;
  std::vector<std::string> remove_properties;
  std::optional<Snapshot> snapshot;   // becomes the head of the main branch
  std::optional<int64_t> reset_main;  // instead: an existing snapshot that becomes its head
  std::map<std::string, int64_t> set_tags;
  int64_t tag_age_ms = INT64_MAX;  // at which those tags expire
  std::vector<std::string> remove_refs;
  std::set<int64_t> remove_snapshots;
  std::optional<int32_t> format_version;  // an upgrade
  // Each becomes the default one, and is added unless the table has an equal one.
  std::optional<std::vector<PartitionField>> spec;
  std::optional<std::vector<SortField>> sort_order;

  bool empty() const;
};

// Removes these snapshots from a metadata document, but not from its refs. Call it inside guarded().
void remove_snapshots(Json& document, const std::set<int64_t>& ids);

// The body of a REST commit request, with the requirements that make it a compare-and-swap.
Json commit_request(const Metadata& base, const Updates& updates);

struct MetadataLogOptions {
  std::string base_file;
  size_t max_entries = 0;
  int64_t now_ms = 0;
  int64_t min_age_ms = 0;  // a version that was replaced more recently stays, even beyond `max_entries`
};
// The document that follows `base`.
Result<Json> apply_updates(const Metadata& base, const Updates& updates, const MetadataLogOptions& log);

}  // namespace strom::iceberg

#include "paimon/snapshot.h"

#include "json/json.h"

namespace strom::paimon {

Result<Snapshot> Snapshot::parse(ByteView bytes) {
  Snapshot snapshot;
  snapshot.stored = STROM_TRY(json::parse(as_text(bytes)));
  Status status;
  const JsonFields members(snapshot.stored, status);
  if (members.has("version")) members.integer("version", 1, 3);
  snapshot.id = members.integer("id", 1);
  snapshot.schema_id = members.integer("schemaId", 0);
  snapshot.base_list = members.file_name("baseManifestList");
  snapshot.delta_list = members.file_name("deltaManifestList");
  if (members.has("changelogManifestList"))
    snapshot.changelog_list = members.file_name("changelogManifestList");
  if (members.has("indexManifest")) snapshot.index_manifest = members.file_name("indexManifest");
  snapshot.time_ms = members.integer("timeMillis");
  const JsonFields properties = members.object("properties");
  if (members.text("commitUser") == lake::kTieringUser && properties.has(lake::kOffsetsProperty))
    snapshot.offsets_path = properties.text(lake::kOffsetsProperty);
  if (properties.has(lake::kOwnerProperty)) snapshot.owner = properties.text(lake::kOwnerProperty);
  STROM_TRY(status);
  return snapshot;
}

std::optional<lake::TieringSnapshot> Snapshot::tiering() const {
  if (!offsets_path) return std::nullopt;
  return lake::TieringSnapshot{id, *offsets_path, owner};
}

Result<int64_t> parse_consumer(ByteView bytes) {
  const Json json = STROM_TRY(json::parse(as_text(bytes)));
  Status status;
  const int64_t next = JsonFields(json, status).integer("nextSnapshot");
  STROM_TRY(status);
  return next;
}

Buffer serialize_consumer(int64_t next_snapshot) { return json_bytes({{"nextSnapshot", next_snapshot}}); }

}  // namespace strom::paimon

#include "model/kv_snapshot_node.h"

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {

std::string KvSnapshotNode::to_json() const {
  Json json{{"version", 1},
            {"snapshot_id", id},
            {"log_offset", log_offset.value},
            {"metadata_path", metadata_path}};
  if (bytes != 0) json["bytes"] = bytes;
  if (added_bytes != 0) json["added_bytes"] = added_bytes;
  if (widened_to != SchemaId(1)) json["widened_to"] = widened_to.value;
  if (purged != kNoTimestamp) json["purged"] = purged.value;
  return dump_json(json);
}

Result<KvSnapshotNode> KvSnapshotNode::parse_json(std::string_view text) {
  constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;
  const Json json = STROM_TRY(parse_json_object(text, kCode));
  const JsonObject object(json, kCode, "snapshot node");
  KvSnapshotNode node;
  node.id = STROM_TRY(object.int64("snapshot_id"));
  node.log_offset = Offset(STROM_TRY(object.int64("log_offset")));
  node.metadata_path = STROM_TRY(object.text("metadata_path"));
  node.bytes = static_cast<uint64_t>(STROM_TRY(object.optional_int64("bytes")).value_or(0));
  node.added_bytes = static_cast<uint64_t>(STROM_TRY(object.optional_int64("added_bytes")).value_or(0));
  if (object.find("purged") != nullptr) node.purged = Timestamp(STROM_TRY(object.int64("purged")));
  if (object.find("widened_to") != nullptr) node.widened_to = SchemaId(STROM_TRY(object.int32("widened_to")));
  return node;
}

}  // namespace strom::model

#include "model/cluster_marker.h"

#include <nlohmann/json.hpp>

#include "base/crc32c.h"
#include "model/json.h"

namespace strom::model {

std::string ClusterMarker::to_json() const {
  return dump_json(Json{{"version", 1}, {"cluster_id", id}, {"checksum", crc32c(as_bytes(id))}});
}

std::string ClusterMarker::to_gated_json() const {
  return dump_json(Json{{"version", 2}, {"cluster_id", id}, {"crc32c", crc32c(as_bytes(id))}});
}

Result<ClusterMarker> ClusterMarker::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, ErrorCode::kStorage));
  const JsonObject object(json, ErrorCode::kStorage, "cluster marker");
  ClusterMarker marker{STROM_TRY(object.text("cluster_id"))};
  const int64_t checksum = STROM_TRY(object.int64(object.find("crc32c") != nullptr ? "crc32c" : "checksum"));
  if (checksum != crc32c(as_bytes(marker.id)))
    return make_error(ErrorCode::kStorage, "cluster_id does not match its checksum {}", checksum);
  return marker;
}

}  // namespace strom::model

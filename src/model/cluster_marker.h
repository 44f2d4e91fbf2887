// ClusterMarker: which cluster a metadata store, a data directory or a remote directory belongs to. Pure; any
// thread. Format: docs/formats/cluster-id.md. Fluss has no counterpart.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "model/node_paths.h"

namespace strom::model {

struct ClusterMarker {
  // In the root of a data directory or remote directory. No database can have this name.
  static constexpr std::string_view kFile = ".strom_cluster";
  static constexpr std::string_view kNode = node_paths::kClusterId;
  // Its children are the remote directories that have been given a marker file.
  static constexpr std::string_view kRemoteRootsNode = node_paths::kRemoteRoots;

  std::string id;

  std::string to_json() const;
  // For kNode once a gated feature is used. Releases before the gate cannot parse it, so they do not start.
  std::string to_gated_json() const;
  // kStorage if the document is malformed or fails its checksum.
  static Result<ClusterMarker> parse_json(std::string_view text);
  friend bool operator==(const ClusterMarker&, const ClusterMarker&) = default;
};

}  // namespace strom::model

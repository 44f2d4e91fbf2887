// The empty file that marks a KV snapshot as discarded by an accepted loss. Other rows have since taken its
// offsets, so a restore must not adopt it, even if its files are intact again and the restored metadata does
// not know of the loss. Runs on: any thread. Format: docs/formats/kv-snapshot.md.
#pragma once

#include <string>

#include "fs/file_system.h"

namespace strom::coordinator {

// Returns the marker's URI, given that of the snapshot's document.
inline std::string discard_marker(const std::string& document) {
  return async::join_path(async::parent_path(document), "_DISCARDED");
}

}  // namespace strom::coordinator

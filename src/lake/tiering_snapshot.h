// TieringSnapshot: a lake snapshot that a tiering service committed, and how such snapshots are marked.
#pragma once

#include <cstdint>
#include <string>

namespace strom::lake {

inline constexpr const char* kTieringUser = "__fluss_lake_tiering";
inline constexpr const char* kOffsetsProperty = "fluss-offsets";

struct TieringSnapshot {
  int64_t id = 0;            // not ordered: Iceberg's are random
  std::string offsets_path;  // the file with the log offsets below which the snapshot holds every record

  friend bool operator==(const TieringSnapshot&, const TieringSnapshot&) = default;
};

}  // namespace strom::lake

// TableHead: a table's latest snapshot and its latest tiering snapshot. One thread at a time.
#pragma once

#include "lake/tiering_snapshot.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

struct TableHead {
  std::optional<Snapshot> latest;
  std::optional<lake::TieringSnapshot> tiering;

  // Reads only the snapshots after `latest`, unless that has expired or was rolled back.
  Status refresh(const TableDirectory& directory);
  // Of the latest snapshot.
  Result<Manifests> manifests(TableDirectory& directory) const;
};

}  // namespace strom::paimon

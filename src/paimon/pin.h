// Pin: the consumer that protects the registered snapshot from other engines' expiry, and the copy of that
// snapshot that outlives a rollback. One thread at a time. Format: docs/formats/paimon.md.
#pragma once

#include <optional>
#include <string>

#include "paimon/table_head.h"

namespace strom::paimon {

inline constexpr const char* kOwnConsumer = "consumer-strom";

class Pin {
 public:
  // See columnar::LakeTable::pin(). `head` and `schema` are those of the last refresh.
  Status set(TableDirectory& directory, const TableHead& head, const TableSchema& schema,
             std::optional<int64_t> snapshot);
  // Without this call in between, set() renews the consumer only if the table still has the pinned snapshot,
  // and fails with kLakeSnapshotNotExist otherwise.
  void on_refresh() { is_refreshed_ = true; }

 private:
  bool is_refreshed_ = false;
  std::optional<lake::TieringSnapshot> copied_;
  int64_t latest_id_ = 0;  // when the consumer was written
  int64_t written_ms_ = 0;
  int calls_since_written_ = 0;
};

std::string pinned_copy_path(const TableDirectory& directory);
// Returns nullopt if there is no copy, or a malformed one.
Result<std::optional<Snapshot>> read_pinned_copy(const TableDirectory& directory);
// Returns the pinned snapshot if it is gone and `oldest`, the first of the later snapshots that still exist,
// provably descends from it without another tiering snapshot in between.
Result<std::optional<lake::TieringSnapshot>> pinned_ancestor(TableDirectory& directory,
                                                             const Snapshot& oldest);

}  // namespace strom::paimon

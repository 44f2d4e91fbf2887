// TableHead: a table's latest snapshot, and the tiering snapshot from which it descends. One thread at a
// time.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "lake/tiering_snapshot.h"
#include "paimon/table_directory.h"

namespace strom::paimon {

class TableHead {
 public:
  std::optional<Snapshot> latest;
  // As in lake::LakeHead.
  std::optional<lake::TieringSnapshot> tiering;
  bool whole_history = true;

  // Checks every snapshot from the latest back to the tiering snapshot, since any of them can have been
  // replaced. If nothing changed, that takes one listing. An error leaves the head as it was.
  Status refresh(TableDirectory& directory);
  // Of the latest snapshot.
  Result<Manifests> manifests(TableDirectory& directory) const;
  // Returns the buckets that other engines have overwritten since the tiering snapshot.
  Result<std::set<BucketKey>> overwritten_buckets(TableDirectory& directory) const;
  // Snapshot::last_removal of the tiering snapshot; 0 if that has expired.
  int64_t last_removal() const { return chain_.empty() ? 0 : chain_.begin()->second.snapshot->last_removal; }
  // Whether the tiering snapshot is a removal, whose manifests still describe the files that it deleted.
  bool follows_removal() const { return tiering && tiering->id == last_removal(); }
  size_t cached_bytes() const { return chain_.size() * kSnapshotBytes; }

 private:
  static constexpr size_t kSnapshotBytes = size_t{4} << 10;  // an estimate

  struct Link {
    FileVersion file;
    std::shared_ptr<const Snapshot> snapshot;
  };
  using Listing = std::map<int64_t, fs::FileEntry>;

  Result<std::optional<int64_t>> probe_latest(const TableDirectory& directory) const;
  Result<Link> read_link(const TableDirectory& directory, int64_t id, const Listing& listing) const;
  Result<TableHead> trace(TableDirectory& directory, int64_t latest_id, const Listing& listing) const;

  std::map<int64_t, Link> chain_;  // from the tiering snapshot, or the oldest one, to the latest
  size_t snapshot_count_ = 0;      // at the last listing
};

}  // namespace strom::paimon

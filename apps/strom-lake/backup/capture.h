// Captures the state that a copy of the backup will hold, under the hold:
//     checkpoint -> pin the lake snapshots -> upload all rows -> checkpoint -> list the files
// It repeats these steps for the tables whose logs no longer cover their snapshots, and for those that are
// overwritten or replaced meanwhile. Blocks.
#pragma once

#include "hold.h"
#include "pinned_lakes.h"

namespace strom::app {

struct CaptureContext {
  BackupHold& hold;
  PinnedLakes& lakes;
  const backup_copy::Original& original;
  std::vector<std::string>& warnings;
  std::function<Status(const backup_copy::Nodes&)>
      admit;  // It sees the first checkpoint, before anything is pinned.
};

struct CapturedState {
  backup_copy::Checkpoint checkpoint;                           // Its files have no objects yet.
  std::map<model::TableId, std::vector<std::string>> subtrees;  // the roots of each table's nodes

  void remove_table(model::TableId table);
};

// `cluster` is the response to the hold's take().
Result<CapturedState> capture_state(CaptureContext context, const client::HoldResponse& cluster);

}  // namespace strom::app

// Compares a lake table with the servers and with the registered snapshot, row by row, and can write what the
// lake lacks. It holds one partition's row identities or one bucket's keys in memory. Blocks; any thread
// except a loop.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "model/lake_lineage.h"
#include "tier/repair/bad_rows.h"
#include "tier/table_reader.h"

namespace strom::tier {

struct Comparison {
  const model::TableInfo& table;
  const model::LakeRecord& record;
  model::LakeLineage lineage = model::LakeLineage::kRegistered;
  columnar::LakeTable* lake = nullptr;  // refreshed; null if there is no lake table
  const TableReader& reader;
  const Clock& clock;
  BadRows& bad_rows;
  std::function<Status()> keep_going;  // called for each batch

  bool rebuild = false;        // write every row again, also those that other engines deleted or changed
  bool match_servers = false;  // delete the keys of live partitions that the servers do not have
  bool lacks_files = false;    // a part of the lake that cannot be read is lost, and no error
  bool probe = false;          // try which rows the lake cannot store
  bool was_held = false;       // the table has refused writes since the servers were restored
  columnar::Transaction* transaction = nullptr;  // null: only count
};

struct Differences {
  int64_t from_servers = 0;    // rows that the lake gets from the log or the KV store
  int64_t overdue = 0;         // those of them, and of the deletes, that the registered snapshot should have
  int64_t from_snapshot = 0;   // rows that it gets from the registered snapshot
  int64_t deleted = 0;         // keys that it loses because the servers have deleted them
  int64_t lake_only = 0;       // rows that it keeps although the servers do not have them
  int64_t stay_deleted = 0;    // rows of a log that expired in it, or that were deleted from it
  bool has_gap = false;        // a changelog no longer reaches back to the registered offset
  bool outlives_loss = false;  // after a loss, it keeps rows that a KV store does not take
  bool restores_removed = false;    // Rows that a removal took out of the lake may return.
  std::vector<std::string> losses;  // rows that are nowhere, or that match_servers deletes

  // The lake has rows of these from after a backup, or of a table that is taken over, but the servers lack
  // them.
  std::vector<std::string> missing_partitions;

  model::LakeOffsets offsets;  // to register
  // Their logs end before those offsets. A primary-key bucket then takes its state from the lake.
  std::vector<SourceBucket> restarted;

  // Whether the lake has all that was registered.
  bool is_complete() const {
    return overdue == 0 && from_snapshot == 0 && losses.empty() && restarted.empty();
  }
};

Result<Differences> compare_with_lake(const Comparison& comparison);

}  // namespace strom::tier

// A tiering round: brings one lake table up to the high watermarks of its buckets, exactly once whatever step
// a worker dies or pauses at. The invariants are in src/tier/README.md. Lives on: the connection's loop.
#pragma once

#include <optional>
#include <string>

#include "client/connection.h"
#include "lake/tiering_snapshot.h"
#include "model/lake_snapshot.h"
#include "model/table_info.h"

namespace strom::lake {

struct Written {
  model::LakeOffsets offsets;  // at least of the buckets that advanced; empty if there is nothing to commit
  int64_t records = 0;
  bool more = false;  // it stopped before the high watermarks
};

// The lake's side of a round, for one table and schema. One call at a time. Implementations:
// tier::LakeTiering, and a model in the simulator.
class TableTiering {
 public:
  virtual ~TableTiering() = default;
  // Reloads the lake table and returns its newest tiering snapshot.
  virtual async::Task<Result<std::optional<TieringSnapshot>>> refresh() = 0;
  // Both open a transaction on the last refresh(). write() adds the records that follow `tiered`; compact()
  // returns false if there is nothing to do.
  virtual async::Task<Result<Written>> write(model::LakeOffsets tiered) = 0;
  virtual async::Task<Result<bool>> compact() = 0;
  // Commits the open transaction, unless another tiering snapshot came first; returns the snapshot's ID.
  virtual async::Task<Result<int64_t>> commit(std::string offsets_path) = 0;
  // Discards the open transaction, if any.
  virtual async::Task<void> abort() = 0;
  // Pins the registered snapshot, and deletes what has expired.
  virtual async::Task<Status> clean_up(int64_t registered) = 0;
  // Makes the running and all later calls end soon. May be called during one.
  virtual void cancel() = 0;
};

// Returns whether the table is due again at once.
async::Task<Result<bool>> run_round(client::Connection& connection, const model::TableInfo& table,
                                    TableTiering& lake, async::StopSource& stop);

}  // namespace strom::lake

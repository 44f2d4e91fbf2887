// A tiering round: brings one lake table up to the high watermarks of its buckets, exactly once whatever step
// a worker dies or pauses at. The invariants are in src/tier/README.md. Lives on: the connection's loop.
#pragma once

#include <optional>
#include <string>

#include "client/connection.h"
#include "model/lake_lineage.h"
#include "model/lake_removal.h"
#include "model/table_info.h"

namespace strom::lake {

struct Written {
  bool commits = false;        // a transaction is open
  model::LakeOffsets offsets;  // at least of the buckets that advanced
  int64_t records = 0;
  bool more = false;  // it stopped before the high watermarks
  int64_t removed_rows = 0;
};

// The one commit of a refill.
struct RefillOrder {
  model::Refill refill;
  model::RefillCut undone = {};  // It is set for LakeStep::kRestore.
  model::RefillCut own = {};     // It is set for a table with a row TTL, whose KV stores may lack new rows.
};

// The lake's side of a round, for one table and schema. One call at a time. Implementations:
// tier::LakeTiering, and a model in the simulator.
class TableTiering {
 public:
  virtual ~TableTiering() = default;
  // Whether the last round committed nothing, and no rows have arrived since. It does not read the lake
  // table.
  virtual async::Task<bool> is_idle() { co_return false; }
  // Says before refresh() that the table has no snapshot yet, and that its lake table may be staged. The
  // next commit then has all rows, and its registration publishes it (REP-2).
  virtual void set_unpublished(bool /*is_unpublished*/) {}
  // Reloads the lake table. Later commits carry `owner`.
  virtual async::Task<Result<model::LakeSighting>> refresh(std::string owner) = 0;
  // Whether the lake table, whose history has expired, has the rows that were registered. May read them all.
  virtual async::Task<Result<bool>> has_rows_of(model::LakeRecord record) = 0;
  // Both open a transaction on the last refresh(), unless there is nothing to do. write() adds the records
  // that follow the record's offsets, and with `always` opens one even without records.
  virtual async::Task<Result<Written>> write(model::LakeRecord record, bool always) = 0;
  virtual async::Task<Result<bool>> compact() = 0;
  // Says whether write() must take every record that is there, although a pipeline's last cut may lack some.
  virtual void set_whole_round(bool /*is_whole*/) {}
  // Opens a transaction on the last refresh(), even if no row matches. Returns how many rows it removes.
  virtual async::Task<Result<int64_t>> remove(model::RemovalOrderPtr order, model::LakeOffsets tiered) = 0;
  // Opens a transaction on the last refresh() that replaces all rows of the refill's scope (REP-2).
  virtual async::Task<Result<Written>> refill(model::LakeRecord record, RefillOrder order) = 0;
  // Commits the open transaction, unless another tiering snapshot came first; returns the snapshot's ID.
  virtual async::Task<Result<int64_t>> commit(std::string offsets_path) = 0;
  // Discards the open transaction, if any.
  virtual async::Task<void> abort() = 0;
  // Pins the registered snapshot, and deletes what has expired before the snapshot `held`.
  virtual async::Task<Status> clean_up(int64_t registered, std::optional<int64_t> held) = 0;
  // Makes the running and all later calls end soon. May be called during one.
  virtual void cancel() = 0;
  // An estimate of the lake metadata that stays in memory between rounds.
  virtual size_t cached_bytes() const = 0;
};

// Returns whether the table is due again at once. `removal` may be null. `worker` is the caller's name.
async::Task<Result<bool>> run_round(client::Connection& connection, const model::TableInfo& table,
                                    TableTiering& lake, model::RemovalOrderPtr removal, std::string worker,
                                    async::StopSource& stop);

}  // namespace strom::lake

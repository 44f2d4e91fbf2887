// Drops that can be undone, and what becomes of them: list, undrop and purge. Admin::drop_table() deletes at
// once, like a Fluss client. Lives on: the connection's loop. Usage: docs/guides/tables.md. Fluss has no
// counterpart: the drops work on its servers, and the other calls return kUnsupportedVersion.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"

namespace strom::client {

struct DroppedTable {
  model::TablePath path;
  model::TableId id;
  model::Timestamp dropped;
  // Until when it can be undropped. Absent if its data is deleted: it was purged or has expired, or
  // strom.drop.keep-time is 0.
  std::optional<model::Timestamp> deadline = std::nullopt;
  bool incomplete = false;  // An undrop may lack acknowledged rows, and needs `accept_loss`.
  bool has_lake = false;    // Its lake table stays, and keeps it listed, until it is purged.
  // The sizes at the drop, if they are known: of all replicas, and in remote storage without the lake.
  std::optional<int64_t> local_bytes = std::nullopt;
  std::optional<int64_t> remote_bytes = std::nullopt;
};

struct DropOptions {
  IfMissing if_missing = IfMissing::kFail;
  bool purge = false;  // Deletes the data and the lake table at once.
  // Only for a table. One with another ID counts as missing; servers without undrop do not check that.
  std::optional<model::TableId> id = std::nullopt;
  // Only for a table. For this long, at most a day, it is kept even on a full disk or if strom.drop.keep-time
  // is 0. The drop fails unless an undrop would return every row: with kUnsupportedVersion, or with
  // kRequestTimeOut for a diskless table that cannot be uploaded.
  std::optional<Millis> protect = std::nullopt;
};

struct DropOutcome {
  // False for Fluss and older Strom servers, which delete the data and leave a lake table, also in a purge.
  bool supported = true;
  std::vector<DroppedTable> tables = {};  // empty if `supported` is false or nothing was dropped
};

// These have the errors of Admin::drop_table() and Admin::drop_database().
async::Task<Result<DropOutcome>> drop_table(Connection& connection, model::TablePath path,
                                            DropOptions options, async::Deadline deadline);
async::Task<Result<DropOutcome>> drop_database(Connection& connection, std::string name, bool with_tables,
                                               DropOptions options, async::Deadline deadline);

// Returns the dropped tables that the caller may describe, by name and then the latest drop first.
async::Task<Result<std::vector<DroppedTable>>> list_dropped_tables(Connection& connection,
                                                                   std::optional<std::string> database,
                                                                   async::Deadline deadline);

struct UndropOptions {
  std::optional<model::TableId> id = std::nullopt;  // absent: the latest drop that can be undone
  bool accept_loss = false;
};
struct Undropped {
  DroppedTable table;
  int32_t leaderless_buckets = 0;  // Their servers are down or still opening them.
  bool created_database = false;
  bool may_lack_rows = false;  // A loss was accepted.
};
// Brings a table back with its name, ID and offsets, and its database if that was dropped. Needs CREATE and
// DROP. Errors: kTableNotExist, kTableAlreadyExist, and kIneligibleReplica if rows may be lost without
// `accept_loss`. With an ID, it can be repeated.
async::Task<Result<Undropped>> undrop_table(Connection& connection, model::TablePath path,
                                            UndropOptions options, async::Deadline deadline);

// Deletes the data and lake tables of the dropped tables with this name, or of the one with this ID. Needs
// DROP. kTableNotExist if there is none.
async::Task<Result<std::vector<DroppedTable>>> purge_table(Connection& connection, model::TablePath path,
                                                           std::optional<model::TableId> id,
                                                           async::Deadline deadline);

// Renews DropOptions::protect from now on; a duration of 0 ends it. kTableNotExist if the table has expired.
async::Task<Status> protect_dropped_table(Connection& connection, model::TablePath path, model::TableId id,
                                          Millis duration, async::Deadline deadline);

}  // namespace strom::client

// Statements that remove partitions or rows but can be undone, and what becomes of them: list, undo and
// purge. Lives on: the connection's loop. Usage: docs/guides/tables.md. Fluss has no counterpart: the
// statements work on its servers and keep nothing, and the other calls return kUnsupportedVersion.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "model/replacement.h"

namespace strom::client {

// The rows that were older than a new TTL just before it was set.
struct OverdueRows {
  Millis ttl;
  int64_t rows;
};

struct Replacement {
  model::TablePath path;
  std::optional<model::ReplacementId> id = std::nullopt;  // It is absent if nothing is kept.
  std::string kind = {};  // "drop-partition", "alter", "overwrite", "truncate" or "replace"
  std::optional<model::ReplacementId> undoes = std::nullopt;
  model::Timestamp time = {};
  model::Timestamp deadline = model::kNoTimestamp;
  std::string obstacle = {};  // It says why no undo is possible, and is empty if one is.
  bool incomplete = false;    // An undo may lack acknowledged rows, and needs `accept_loss`.
  std::vector<std::string> removed_partitions = {};
  std::vector<model::PartitionId> removed_ids = {};
  std::vector<std::string> added_partitions = {};
  std::optional<int64_t> rows = std::nullopt;  // that the servers had just before the removal
  std::optional<int64_t> local_bytes = std::nullopt;
  bool shortens_ttl = false;
  std::optional<OverdueRows> overdue = std::nullopt;  // Only alter_options() counts them.
  // The others are for an overwrite or a truncation.
  model::PartitionSpec scope = {};  // It is empty for the whole table.
  bool is_running = false;
  std::optional<model::Timestamp> filled = std::nullopt;  // when the servers had all new rows

  bool is_switch() const { return kind == model::kSwitchKind; }
  bool is_refill() const {
    return kind == to_string(model::Replacement::Kind::kOverwrite) ||
           kind == to_string(model::Replacement::Kind::kTruncate);
  }
};

struct PartitionDrop {
  std::string warning = {};  // It says why the lake keeps outdated rows of the partition.
  std::optional<Replacement> removed = std::nullopt;
};
struct PartitionDropOptions {
  IfMissing if_missing = IfMissing::kFail;
  // The partition is not kept, and the kept ones of that name are deleted. It then counts as existing.
  bool purge = false;
};
// It has the errors of Admin::drop_partition(), and leaves the lake alone.
async::Task<Result<PartitionDrop>> drop_partition(Connection& connection, model::TablePath path,
                                                  model::PartitionSpec spec, PartitionDropOptions options,
                                                  async::Deadline deadline);

// It is like Admin::alter_table(), but keeps the partitions and rows that the new options expire.
async::Task<Result<std::optional<Replacement>>> alter_options(Connection& connection, model::TablePath path,
                                                              std::vector<PropertyChange> changes,
                                                              async::Deadline deadline);

// Returns the table's replacements, the latest first. It needs DESCRIBE.
async::Task<Result<std::vector<Replacement>>> list_replacements(Connection& connection, model::TablePath path,
                                                                async::Deadline deadline);

struct Undone {
  std::optional<Replacement> undo = std::nullopt;  // It reverses the undo, unless it has expired already.
  int32_t leaderless_buckets = 0;                  // Their servers are down or still opening them.
  bool may_lack_rows = false;                      // A loss was accepted.
  bool needs_rebalance = false;  // The partitions have another number of replicas than the table now.
};
// Restores the table's options and partitions, with their IDs and offsets. Partitions that have taken their
// names are dropped and kept. It needs READ and the rights of the original statement, and can be repeated.
// The undo of a refill is then still running; client::Refill follows it.
// Errors: kInvalidTable, and kIneligibleReplica if rows may be lost without `accept_loss`.
async::Task<Result<Undone>> undo_replacement(Connection& connection, model::TablePath path,
                                             model::ReplacementId id, bool accept_loss,
                                             async::Deadline deadline);

// Deletes what the tables that have or had this name keep, and returns those records. It needs DROP.
async::Task<Result<std::vector<Replacement>>> purge_replacements(Connection& connection,
                                                                 model::TablePath path,
                                                                 async::Deadline deadline);

}  // namespace strom::client

// Removes rows from a table's lake, by a tiering round that the caller waits for. Lives on: the connection's
// loop. Protocol: docs/formats/lake-nodes.md. Reasons: docs/decisions/0092-removals-from-the-lake.md.
#pragma once

#include <optional>
#include <string>

#include "client/connection.h"
#include "format/predicate.h"
#include "model/table_info.h"

namespace strom::client {

struct LakeRemoval {
  model::TableInfo table;
  // A condition on the columns of `table.schema`; without one, every row matches. It is evaluated as SQL
  // does: a comparison with null is not true, strings compare byte by byte, -0.0 equals 0.0, and, unlike in
  // Predicate::matches(), NaN equals NaN and is greater than every other number.
  std::optional<format::Predicate> where = std::nullopt;
  // Only rows of the partition with this name, as ResolvedPartition::name() gives it. It need not exist.
  std::optional<std::string> partition = std::nullopt;
  bool drops_partitions = false;  // The rows fill whole partitions, whose logs the caller drops too.
};

struct LakeRemovalResult {
  // The rows that queries returned before and no longer do. Superseded versions of a key do not count.
  int64_t rows = 0;
  // Rows were removed, and a log that can have them still has records from before the removal.
  bool log_has_rows = false;
};

// Removes nothing, and fails as remove_from_lake() would at its start: kAuthorization (every removal needs
// WRITE, a predicate READ, and all rows of a log table DROP), kLakeStorageNotConfigured if the table has no
// lake, and kUnsupportedVersion on servers without removals. If tiering is paused, disabled, unverified,
// without a worker or left to the Flink job, the error names the remedy. For a partition of a
// mirror's target it also announces the purge, for whose end the pipeline then waits.
async::Task<Status> check_lake_removal(Connection& connection, LakeRemoval removal, async::Deadline deadline);

// Tiers everything that was acknowledged before the call, and rewrites the lake's files without the matching
// rows. Rows that are written after it returns stay, even if it fails. In a primary-key table it keeps the
// current rows of the keys that the servers have, so delete those first; only the removal of a `partition`
// takes its late rows too. It also drops the superseded versions in each bucket that has a matching one. It
// continues through failovers until the deadline or its stop source ends it. After an error the removal may
// still be completed, and repeating it is safe.
async::Task<Result<LakeRemovalResult>> remove_from_lake(Connection& connection, LakeRemoval removal,
                                                        async::Deadline deadline);

// Whether the historical partition may take updates of this partition's rows. It allows a day for other
// clocks.
bool may_get_late_updates(Connection& connection, const model::TableInfo& table,
                          const std::optional<std::string>& partition);

// For the tiering worker: completes a removal that has found no row to remove.
async::Task<Status> report_empty_removal(Connection& connection, model::TablePath path, model::TableId table,
                                         int64_t removal, async::Deadline deadline);

}  // namespace strom::client

// Runs an UPDATE, DELETE or TRUNCATE of a primary-key table. It stages the selected rows with the values that
// it has read, sends them as conditional writes, and evaluates those that the leaders skip again. Lives on:
// the engine's thread. Rationale: docs/decisions/0089-conditional-writes.md.
#pragma once

#include "sql/statement_hook.h"
#include "sql/write/ingest.h"
#include "sql/write/schema_statements.h"
#include "sql/write/staged_rows.h"
#include "sql/write/write_control.h"

namespace strom::sql {

struct ChangeOptions {
  bool utc = true;  // See RowConverter::make().
  StagedRows::Limits limits = {};
  // If this is set, it gets the keys of selected rows that the servers lack but the lake may have, before
  // any row is sent, and they are left out. Otherwise a row that is only in the lake fails the statement.
  std::function<Status(const TableRows& keys)> on_lake_only = nullptr;
};

// An error of the Result means that no row was sent.
Result<WriteOutcome> change_rows(StatementContext& context, const ClusterStatement& statement,
                                 const WriteControl& control, const ChangeOptions& options);

}  // namespace strom::sql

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
  // If this is set, selected rows that the servers lack but the lake may have are left out, and it is called
  // before any row is sent. Otherwise a row that is only in the lake fails the statement.
  std::function<Status()> on_lake_only = nullptr;
  std::string lake_only_reason = {};  // for that error: why a DELETE cannot remove such a row
};

// Whether the lake may have current rows that the servers lack.
Result<bool> lake_may_have_more(const scan::Source& source, const model::TableInfo& table);

// An error of the Result means that no row was sent.
Result<WriteOutcome> change_rows(StatementContext& context, const ClusterStatement& statement,
                                 const WriteControl& control, const ChangeOptions& options);

}  // namespace strom::sql

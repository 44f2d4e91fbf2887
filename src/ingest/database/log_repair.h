// What a repair does to the log table of an append-only table, in which no row can be changed or deleted.
// Pure. Usage: docs/reference/ingest.md.
#pragma once

#include "ingest/database/doubts.h"
#include "ingest/database/row_tally.h"

namespace strom::ingest::database {

// One reading of the source appends at most this many distinct rows.
inline constexpr size_t kMaxAppendedRows = 500'000;

enum class LogRepair : uint8_t { kNothing, kAppend, kRecreate, kStop };

// A changed row is both missing and extra. `keeps_rows` says that the target has extra rows on purpose.
LogRepair choose_log_repair(const RowTally::Totals& found, const Doubts& doubts,
                            const model::PipelineRules& rules, bool keeps_rows);
// Whether a swap counts as a truncation whose rows stay.
bool may_be_rotated(const Doubts& doubts, const model::PipelineRules& rules);
// Whether DDL has changed rows of a table that would lose others if it were recreated.
bool must_keep_earlier_form(const RowTally::Totals& found, const Doubts& doubts, bool keeps_rows);

}  // namespace strom::ingest::database

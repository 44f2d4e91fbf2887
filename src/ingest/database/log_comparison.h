// LogComparison: one comparison of a log table with a snapshot of its source; see log_pass.cc. Lives on:
// the worker's loop. Fluss has no counterpart.
#pragma once

#include "client/log_scanner.h"
#include "ingest/database/row_tally.h"
#include "ingest/source.h"

namespace strom::ingest::database {

struct LogComparison {
  enum class Step : uint8_t { kSnapshot, kCatchingUp, kSource, kTarget };

  Step step = Step::kSnapshot;
  std::unordered_map<RowHash, int64_t> to_append = {};  // what the previous comparison found missing

  // The rest is set with the snapshot.
  LogPosition position = 0;
  SourceTable table = {};            // with the columns that are read
  std::vector<size_t> columns = {};  // the compared ones, in the target
  model::SchemaId schema{0};
  std::vector<RowHash> expected = {};  // rows of the source that are yet to be tallied
  RowTally tally{};
  std::unique_ptr<client::LogScanner> scanner = nullptr;

  bool needs_snapshot() const { return step == Step::kCatchingUp || step == Step::kSource; }
};

}  // namespace strom::ingest::database

// LoadHook: lets a program choose the writer of a load, and learn what the loader only prints. One thread.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/writer_options.h"
#include "format/row/value.h"
#include "model/schema.h"

namespace strom::load {

struct LoadHook {
  client::WriterOptions writer;
  // If this is set, it gets the rows for a primary-key table, on the session's loop, and none is written.
  std::function<void(std::vector<format::RowValue>)> take_rows;
  // If this is set, it sees each valid row, on the loading thread, also in a dry run.
  std::function<void(const format::RowValue&, const model::Schema&)> see_row;
  // It is set for a load inside a server, which prints nothing, leaves the signals alone and never replaces
  // the process. Once the flag is true, the load ends without sending what it has buffered.
  const std::atomic<bool>* cancelled = nullptr;

  bool is_embedded() const { return cancelled != nullptr; }

  // The loader sets the following, also when it fails.
  std::vector<std::string> warnings;
  uint64_t acknowledged = 0;
  uint64_t valid_rows = 0;
  uint64_t skipped_rows = 0;
  bool needs_process = false;  // The load is embedded, but its file needs strom-lake.
  bool write_failed = false;   // Rows may be stored that were not acknowledged.
  // These name the record at which the load stopped, counted from 1, unless the write failed.
  std::optional<uint64_t> stopped_row;
  std::optional<uint64_t> stopped_line;
};

}  // namespace strom::load

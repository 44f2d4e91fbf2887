// LoadHook: lets a program choose the writer of a load, and learn what the loader only prints. One thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/writer_options.h"
#include "format/row/value.h"

namespace strom::load {

struct LoadHook {
  client::WriterOptions writer;
  // If this is set, it gets the rows for a primary-key table, on the session's loop, and none is written.
  std::function<void(std::vector<format::RowValue>)> take_rows;

  // The loader sets the following, also when it fails.
  std::vector<std::string> warnings;
  uint64_t acknowledged = 0;
  uint64_t valid_rows = 0;
  uint64_t skipped_rows = 0;
  bool write_failed = false;  // Rows may be stored that were not acknowledged.
  // These name the record at which the load stopped, counted from 1, unless the write failed.
  std::optional<uint64_t> stopped_row;
  std::optional<uint64_t> stopped_line;
};

}  // namespace strom::load

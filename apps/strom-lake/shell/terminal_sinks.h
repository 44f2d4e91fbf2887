// The result formats that are made for a terminal. They write to standard output. One thread at a time.
#pragma once

#include <memory>

#include "sql/sql_engine.h"
#include "strom-lake/batch_sink.h"

namespace strom::app {

// Prints nothing before finish(), and holds only the batches with the first and the last rows until then.
// `max_rows` is at least 1. A `max_width` of 0 means the terminal's width.
struct BoxLimits {
  size_t max_rows = 40;
  size_t max_width = 0;
};
std::unique_ptr<BatchSink> open_box_sink(const sql::SqlResult& result, const BoxLimits& limits);

// Prints every value in full, on a line of its own.
std::unique_ptr<BatchSink> open_line_sink(const sql::SqlResult& result);

}  // namespace strom::app

// Runs one SQL statement and prints its result. One thread.
#pragma once

#include <string>

#include "terminal_sinks.h"

namespace strom::app {

struct DisplaySettings {
  enum class Layout : uint8_t { kPlain, kBox, kLine };

  RowOutput output = RowOutput::kTable;
  Layout layout = Layout::kPlain;  // It applies to RowOutput::kTable.
  BoxLimits box;
  bool timer = false;
};

bool is_binary_output(RowOutput output);

// With `print` false, the statement runs to its end and the result is discarded.
Status run_statement(sql::SqlEngine& engine, const std::string& statement, const DisplaySettings& display,
                     bool print);

}  // namespace strom::app

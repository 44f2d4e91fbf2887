// --output of the commands that print rows, and what it opens. One thread.
#pragma once

#include <memory>
#include <vector>

#include <CLI/CLI.hpp>

#include "cli/output/row_sink.h"

namespace strom::app {

enum class RowOutput { kTable, kCsv, kJson, kArrow, kArrowStream, kParquet, kSpreadsheet };

void add_row_output_option(CLI::App& command, RowOutput& output);
// The same with Parquet, which only strom-lake writes.
void add_query_output_option(CLI::App& command, RowOutput& output);

// On standard output. Null for Parquet.
std::unique_ptr<RowSink> open_sink(RowOutput output, const std::vector<model::Column>& columns);

}  // namespace strom::app

// RowSink: writes the rows of a scan as a table for people, as CSV, JSON lines, or an Arrow file or stream.
// One thread. Written down in docs/reference/command-line.md.
#pragma once

#include <cstdio>
#include <memory>
#include <vector>

#include "base/result.h"
#include "format/arrow/ipc_stream.h"
#include "format/row/value.h"
#include "model/schema.h"

namespace strom::app {

class RowSink {
 public:
  virtual ~RowSink() = default;
  // kStorage when the output can't be written.
  virtual Status write(std::vector<format::RowValue> rows) = 0;
  // What belongs behind the last row.
  virtual Status finish() = 0;
};

// `out` outlives the sink.
std::unique_ptr<RowSink> write_table(std::FILE* out, const std::vector<model::Column>& columns);
std::unique_ptr<RowSink> write_csv(std::FILE* out, const std::vector<model::Column>& columns);
// CSV with a byte order mark, in which no text is a formula.
std::unique_ptr<RowSink> write_spreadsheet_csv(std::FILE* out, const std::vector<model::Column>& columns);
std::unique_ptr<RowSink> write_json(std::FILE* out, const std::vector<model::Column>& columns);
std::unique_ptr<RowSink> write_arrow(std::FILE* out, const std::vector<model::Column>& columns,
                                     format::arrow::IpcKind kind);

// All of `text`, at once visible to who reads the output.
Status write_out(std::FILE* out, std::string_view text);

}  // namespace strom::app

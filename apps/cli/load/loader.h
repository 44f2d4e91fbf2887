// Loader: moves the rows of a file into a writer, and says exactly how many were stored. One thread.
#pragma once

#include "cli/load/column_parser.h"
#include "cli/load/input_file.h"
#include "cli/load/row_check.h"
#include "cli/load/write_pipeline.h"
#include "cli/output/progress.h"

namespace strom::app {

class Loader {
 public:
  // The arguments outlive the loader.
  Loader(const InputFile& file, const ColumnMatcher& columns, const client::RowRouter* router,
         const RowWriter& writer, Session& session);
  // Also closes the writer.
  Status run();

 private:
  Status read_all();
  Status take_record();
  Result<size_t> add_to_pending();
  bool is_pending_full() const;
  // Starts to write the pending rows, once the previous write has succeeded.
  Status write_pending();
  Status flush();
  void print_warnings();
  std::string place_text(uint64_t position) const;
  Error report_failure(const Status& read, const Status& flushed, uint64_t acknowledged) const;

  const InputFile& file_;
  const ColumnMatcher& columns_;
  const RowCheck check_;
  const RowWriter& writer_;
  Session& session_;
  Progress progress_{"read"};
  LoadNotices notices_;
  size_t warnings_printed_ = 0;
  std::unique_ptr<RowSource> source_;
  std::optional<ColumnParser> column_parser_;  // if the rows are written as blocks
  PendingRows pending_;
  WritePipeline pipeline_;
  size_t largest_row_bytes_ = 0;
  uint64_t records_ = 0;
  uint64_t good_rows_ = 0;
  uint64_t bad_rows_ = 0;
  uint64_t flushed_records_ = 0;  // all records before this one are stored or skipped
};

}  // namespace strom::app

// Loader: moves the rows of an input into a writer, and says exactly how many were stored. One thread.
#pragma once

#include "load/column_parser.h"
#include "load/input_set.h"
#include "load/row_check.h"
#include "load/write_pipeline.h"
#include "text/progress.h"

namespace strom::load {

class Loader {
 public:
  // The other arguments outlive the loader.
  Loader(InputSet input, const ColumnMatcher& columns, const client::RowRouter* router,
         const RowWriter& writer, admin::Session& session);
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
  void print_summary(uint64_t acknowledged) const;
  bool is_cancelled() const;
  RecordPlace current_place() const { return {source_->position(), records_, source_->file_index()}; }
  std::string place_text(const RecordPlace& place) const;
  void note_skipping();
  void report_to(LoadHook& hook, const Status& read, const Status& flushed) const;
  std::string evolve_advice(uint64_t resume_at) const;
  Error report_failure(const Status& read, const Status& flushed, uint64_t acknowledged) const;

  const InputSet input_;
  LoadHook* const hook_;  // It may be null.
  const bool embedded_;
  const ColumnMatcher& columns_;
  const RowCheck check_;
  const RowWriter& writer_;
  admin::Session& session_;
  text::Progress progress_{"read"};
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

}  // namespace strom::load

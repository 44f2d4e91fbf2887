// Loader: moves the rows of a file into a writer, and says exactly how many were stored. One thread.
#pragma once

#include <functional>

#include "cli/load/input_file.h"
#include "cli/load/row_check.h"
#include "cli/output/progress.h"
#include "cli/session.h"
#include "client/writer_options.h"

namespace strom::app {

// An AppendWriter or UpsertWriter. The functions run on the session's loop.
struct RowWriter {
  std::function<async::Task<Status>(std::vector<format::RowValue>, async::Deadline)> write;
  std::function<async::Task<Status>(async::Deadline)> flush;
  std::function<async::Task<void>()> close;
  std::function<client::WriterTotals()> totals;
  std::string done;   // "appended"
  std::string where;  // "to fluss.t"
};

class Loader {
 public:
  // The arguments outlive the loader.
  Loader(const InputFile& file, const ColumnMatcher& columns, const client::RowRouter* router,
         const RowWriter& writer, Session& session);
  // Also closes the writer.
  Status run();

 private:
  struct Place {
    uint64_t position = 0;  // in the source's unit
    uint64_t record = 0;    // the number of records before it
  };
  Status read_all();
  Status take_record();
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
  std::vector<format::RowValue> pending_;
  std::vector<Place> pending_places_;
  size_t pending_bytes_ = 0;
  size_t largest_row_bytes_ = 0;
  uint64_t records_ = 0;
  uint64_t good_rows_ = 0;
  uint64_t bad_rows_ = 0;
  uint64_t flushed_records_ = 0;    // all records before this one are stored or skipped
  std::optional<Place> failed_at_;  // if the writer refused a row
};

}  // namespace strom::app

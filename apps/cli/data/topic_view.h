// TopicView: how `strom scan` filters and prints the records of a topic as text. One thread.
#pragma once

#include "cli/data/scan_arguments.h"
#include "text/record_filter.h"

namespace strom::app {

class TopicView {
 public:
  // Returns null if the scan treats the table's columns as bytes, as it does for scripts. `decode` may be
  // empty, and otherwise outlives the view.
  static Result<std::unique_ptr<TopicView>> open(const ScanArguments& arguments,
                                                 const model::TableInfo& table, text::DecodeFramed decode);

  // Whether matches() replaces the scan's own filter.
  bool filters() const { return filter_.has_value(); }
  bool matches(text::RecordFields record);

  // Whether the rows go to open_sink() instead of the usual one.
  bool decodes() const { return decodes_; }
  // The sink refers to this view.
  std::unique_ptr<RowSink> open_sink(std::vector<model::Column> columns);

  // Prints a warning, at most once, if records could not be decoded.
  void warn();

 private:
  class Sink;

  RowOutput output_ = RowOutput::kTable;
  bool decodes_ = false;
  bool warned_ = false;
  std::optional<text::RecordFilter> filter_;
  text::DecodeFramed decode_;
  text::UndecodedRecords undecoded_;
};

}  // namespace strom::app

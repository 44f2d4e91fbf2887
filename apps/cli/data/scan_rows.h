// Printing what a scanner of the client reads, until its end, a limit, or for ever. One thread.
#pragma once

#include "cli/output/row_output.h"
#include "cli/session.h"
#include "client/kv_scanner.h"
#include "client/log_scanner.h"

namespace strom::app {

class ScanGroup;
class TopicView;

struct PrintOptions {
  RowOutput output = RowOutput::kTable;
  uint64_t limit = 0;    // 0: no limit
  bool follow = false;   // the scan has no end
  bool changes = false;  // of a log: with a first column that says what happened to the row
  TopicView* view = nullptr;
  // If the view filters, the scanner has all columns, and these are printed unless it is empty.
  std::vector<std::string> columns = {};
};

// The value of the column _change_type.
const char* change_text(format::ChangeType change);

// Commits the offsets of the written rows to `group`, if there is one.
Status print_rows(client::LogScanner& scanner, const PrintOptions& options, Session& session,
                  ScanGroup* group = nullptr);
Status print_rows(client::KvScanner& scanner, const PrintOptions& options, Session& session);

}  // namespace strom::app

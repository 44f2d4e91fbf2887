// Report: what a command finds out, as text for people or as one JSON document. It is written while it comes:
// a list may be longer than memory.
//     text   facts as `name  value`, lists as tables, the details of an entry as JSON below its line
//     JSON   {"fact":value, "list":[{"column":value, "details":[...]}, ...]}
#pragma once

#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/output/listing.h"
#include "cli/output/text_table.h"

namespace strom::app {

class Report {
 public:
  Report(Output output, std::FILE* out) : output_(output), out_(out) {}

  void fact(std::string_view name, const Json& value);

  // One list at a time. `details` names what entries may have besides their cells.
  void begin_list(std::string name, std::vector<std::string> columns, std::string details = {});
  void entry(std::vector<Json> cells, const std::vector<Json>& details = {});
  void end_list();

  void finish();

 private:
  void write_name(std::string_view name);
  void write_entry_as_json(const std::vector<Json>& cells, const std::vector<Json>& details);
  void write_table();

  const Output output_;
  std::FILE* const out_;
  bool first_member_ = true;
  std::string list_;
  std::vector<std::string> columns_;
  std::string details_;
  size_t entries_ = 0;
  // Entries wait until the widths of the columns are known from many.
  std::optional<TextTable> table_;
  std::vector<bool> numbers_;                      // which columns have them
  std::vector<std::vector<std::string>> waiting_;  // the details of each entry in the table
};

}  // namespace strom::app

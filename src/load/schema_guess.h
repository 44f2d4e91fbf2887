// SchemaGuess: the columns that hold all records of one or more files, united by name. The types of text
// depend only on the values, however they are split into files. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <memory>

#include "load/directory_values.h"
#include "load/row_source.h"
#include "load/type_guess.h"
#include "text/progress.h"

namespace strom::load {

class SchemaGuess {
 public:
  struct File {
    std::string name;
    double start = 0;  // This is the fraction of the input's bytes that precede the file.
    double share = 1;
  };

  SchemaGuess();
  ~SchemaGuess();

  void start_file(File file) { file_ = std::move(file); }
  // Updates the progress line. `done` is the fraction of the current file that was read.
  void count_records(uint64_t records, std::optional<double> done);

  // Fails if the text is no JSON object.
  Status add_json_record(std::string_view record, const text::CellRules& rules);
  // Fails if the JSON records had too many different fields.
  Status check_json_width() const;
  void add_csv_column(const std::string& name, const TypeGuess& values);
  // From now on, a CSV value such as 1.500 is ambiguous.
  void note_decimal_commas() { decimal_commas_ = true; }
  // Adds a column of a Parquet or Arrow file, whose type may contain unknown_type().
  void add_typed_column(const model::Column& column);
  // Call it after the last file, because a column that the files have keeps their type.
  void add_directory_value(const DirectoryValue& value, const text::CellRules& rules);

  bool empty() const;
  // Returns the columns in the order of their first appearance, and explains unexpected types.
  std::vector<model::Column> columns(LoadNotices& notices) const;

 private:
  struct Node;
  struct Origin;
  Origin& origin_of(size_t position);
  model::DataType text_type(size_t position, LoadNotices& notices) const;

  std::unique_ptr<Node> record_;
  std::vector<Origin> origins_;  // There is one for each member of the record.
  bool decimal_commas_ = false;
  File file_;
  uint64_t records_ = 0;
  uint64_t records_shown_ = 0;
  text::Progress progress_{"inspected"};
};

}  // namespace strom::load

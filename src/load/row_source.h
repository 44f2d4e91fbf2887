// RowSource: the records of a file as rows of a table. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "model/schema.h"
#include "text/byte_stream.h"
#include "text/cell_text.h"
#include "text/csv_reader.h"

namespace strom::load {

// A pass that writes nothing updates its progress line after this many records.
inline constexpr uint64_t kRecordsPerProgress = 1024;

struct ReadOptions {
  text::CellRules cells;
  std::optional<char> delimiter;  // CSV; found from the header if not given
  bool no_header = false;
  bool header = false;            // The first row is the header even if it looks like data.
  bool keep_header_rows = false;  // A row that repeats the header is data.
  bool no_quotes = false;
  char escape = 0;  // See text::CsvDialect.
  bool pad_rows = false;
  uint64_t skip_lines = 0;
  bool skip_empty_rows = false;
  bool skip_bad_rows = false;
  bool json_as_text = false;  // a STRING column takes any JSON value, and Arrow's numbers and times

  text::CsvDialect dialect(char with) const {
    return {.delimiter = with, .quotes = !no_quotes, .escape = escape};
  }
};

// What a user should know although the load goes on.
struct LoadNotices {
  std::vector<std::string> warnings;
  std::vector<bool> supplied;  // For each column of the table, whether any record so far had it.
  // By inferred column, a text such as 1.10 that would become the same number as a shorter one.
  std::map<std::string, std::string> padded_fractions;
  uint64_t empty_rows_kept = 0;
  uint64_t empty_rows_skipped = 0;
  uint64_t headers_skipped = 0;
  bool rounded_time = false;
  // By column, the first text whose leading zeros were lost.
  std::map<std::string, std::string> leading_zeros;
  // By column, the parts of its type that lost leading zeros. See part_path().
  std::map<std::string, std::set<std::string>> zero_paths;
  // By inferred column, those of `warnings` that concern its type.
  std::map<std::string, std::vector<std::string>> type_warnings;
  // By inferred column of numbers, the narrowest DECIMAL that holds its texts.
  std::map<std::string, model::DataType> exact_types;
  // A source sets this to the column's name if a new or retyped column may resolve its error. A caller that
  // goes on after the error resets it.
  std::optional<std::string> misfit;

  // Call it for a text that was read as `type`. That is the column's type, or else refers into `*whole`,
  // which is.
  void note_zeros(std::string_view text, const model::DataType& type, const std::string& column,
                  const model::DataType* whole = nullptr);
  // Adds the warnings of rounded times and lost zeros. Call it after the last record.
  void warn_of_changed_values(bool offers_evolve = false);
};

// Which of a table's columns a file supplies, and under which names.
class ColumnMatcher {
 public:
  enum class Use : uint8_t {
    kAppend,   // a missing column is null, an unknown one an error
    kReplace,  // the same, with a warning at once, since stored values become null
    kChosen,   // a missing column is an error, an unknown one is ignored
  };
  ColumnMatcher(model::Schema schema, const std::vector<std::string>& columns, Use use);

  const model::Schema& schema() const { return schema_; }
  // The positions in the schema of the columns that are read, in the order given.
  const std::vector<size_t>& wanted() const { return wanted_; }
  // By exact name, else ignoring case, surrounding spaces, and the difference between ' ', '-' and '_'.
  std::optional<size_t> find(std::string_view name) const;
  // For each name its position in the schema, or nullopt if it is ignored.
  Result<std::vector<std::optional<size_t>>> match(const std::vector<std::string>& names,
                                                   LoadNotices& notices) const;
  // Warns of appended columns that no record had. Call it after the last record, since JSON records differ.
  void note_unsupplied(LoadNotices& notices) const;
  bool ignores_unknown() const { return use_ == Use::kChosen; }
  // A new table has no stored values to keep, and its command has no --columns to recommend.
  void use_for_new_table() {
    use_ = Use::kAppend;
    new_table_ = true;
  }
  // Declares that the file may lack the column, because the caller has a value for it.
  void supply_elsewhere(size_t position) { std::erase(expected_, position); }
  // These are the wanted columns that only the file can supply.
  const std::vector<size_t>& expected() const { return expected_; }

 private:
  Status check_missing(const std::vector<bool>& present, LoadNotices& notices) const;

  model::Schema schema_;
  std::vector<size_t> wanted_;
  std::vector<size_t> expected_;
  Use use_;
  bool new_table_ = false;
  std::unordered_map<std::string, std::optional<size_t>> by_folded_name_;  // nullopt: ambiguous
};

// Returns the names of all columns but those whose values the servers assign.
std::vector<std::string> writable_columns(const model::Schema& schema);
// Returns the warning for an entry of LoadNotices::padded_fractions.
std::string padded_fraction_warning(std::string_view column, std::string_view text, std::string_view remedy);
// Returns "1 row" or "2 rows".
std::string quantity_of(uint64_t count, std::string_view noun);
// The form in which column names are compared if they differ.
std::string folded_name(std::string_view name);
// Whether pandas gives this name to a row index that has none.
bool is_index_column(std::string_view name, size_t position);
// Returns the name of the column that keeps such an index. It differs from all of the input's `names`.
std::string index_column_name(const std::vector<std::string>& names, size_t position);

// Recognizes an index that only counts the rows, from 0 as in pandas or from 1 as in R.
class RowCounter {
 public:
  bool is_next(int64_t value) {
    if (next_ == 0 && value == 1) next_ = 1;
    return value == next_++;
  }
  bool is_next(std::string_view value);

 private:
  int64_t next_ = 0;
};

// The cells of a CSV record with the expected number of fields.
struct CsvRecord {
  std::span<const text::CsvCell> cells;
  std::span<const std::optional<size_t>> positions;  // in the schema, of the first cells; nullopt: ignored
};

inline bool holds_text(const model::DataType& type) {
  return type.root == model::TypeRoot::kString || type.root == model::TypeRoot::kChar;
}
// Quotes make a null marker a string, if the column holds strings.
inline bool is_null_cell(const text::CsvCell& cell, const model::DataType& type,
                         const text::CellRules& rules) {
  if (cell.is_missing()) return true;
  return !rules.nulls.empty() && !(cell.quoted && holds_text(type)) &&
         std::ranges::find(rules.nulls, cell.text) != rules.nulls.end();
}

class RowSource {
 public:
  virtual ~RowSource() = default;
  // Moves to the next record; false at the end. After an error, the rest of the file cannot be read.
  virtual Result<bool> advance() = 0;
  // The record, with a value or null for each column of the schema; once per record. An error concerns it
  // alone.
  virtual Result<format::RowValue> row() = 0;
  // The record before it is parsed, valid until advance(). Nothing if it is no CSV record, or a malformed
  // one.
  virtual std::optional<CsvRecord> csv_record() const { return std::nullopt; }
  // Returns the CSV cells of the current record, whatever its width, each with the position of its column.
  virtual std::vector<std::pair<size_t, text::CsvCell>> csv_cells() const { return {}; }
  // Of the record or the error, in unit()s from 1; 0 if the whole file is at fault.
  virtual uint64_t position() const = 0;
  virtual std::string_view unit() const { return "line"; }
  // Of the record or the error, among the files of an InputSet.
  virtual size_t file_index() const { return 0; }
  // False if advance() would wait for a pipe.
  virtual bool ready() const { return true; }
  virtual std::optional<double> progress() const = 0;
};

// What a source works with. All of it outlives the source.
struct ReadContext {
  const ColumnMatcher& columns;
  const ReadOptions& options;
  LoadNotices& notices;
};

// `text` is UTF-8.
std::unique_ptr<RowSource> read_csv(std::unique_ptr<text::ByteStream> text, ReadContext context);
std::unique_ptr<RowSource> read_json(std::unique_ptr<text::ByteStream> text, ReadContext context);

}  // namespace strom::load

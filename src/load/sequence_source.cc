// read_in_sequence() of input_set.h.
#include "base/contains.h"
#include "base/display_text.h"
#include "load/file_warnings.h"
#include "load/input_set.h"

namespace strom::load {

namespace {

// A column whose value is in the name of a directory.
struct DirectoryColumn {
  size_t position = 0;
  text::CsvCell cell;
  Result<format::Value> value = format::Value();
  bool contradicted = false;
};

// One file of the sequence. Its source refers to the matcher and the notices.
struct OpenMember {
  explicit OpenMember(ColumnMatcher matcher) : columns(std::move(matcher)) {}

  ColumnMatcher columns;
  LoadNotices notices;
  size_t warnings_passed = 0;
  std::vector<DirectoryColumn> directories;
  std::unique_ptr<RowSource> source;
  bool has_records = false;
};

class SequenceSource final : public RowSource {
 public:
  SequenceSource(const InputSet& input, const ColumnMatcher& columns, LoadNotices& notices)
      : input_(input), columns_(columns), notices_(notices), warnings_(notices.warnings) {}

  Result<bool> advance() override {
    if (!open_) STROM_TRY(open_member());
    while (true) {
      Result<bool> more = open_->source->advance();
      const bool ended = more.ok() && !*more;
      if (ended && open_->has_records) open_->columns.note_unsupplied(open_->notices);
      pass_notices();
      if (!ended) {
        open_->has_records = true;
        return more;
      }
      if (index_ + 1 == input_.members().size()) break;
      ++index_;
      STROM_TRY(open_member());
    }
    warnings_.finish();
    return false;
  }

  Result<format::RowValue> row() override {
    Result<format::RowValue> read = open_->source->row();
    pass_misfit();
    format::RowValue row = STROM_TRY(std::move(read));
    for (DirectoryColumn& directory : open_->directories) {
      format::Value& field = row.fields[directory.position];
      const std::string& name = columns_.schema().columns()[directory.position].name;
      const std::vector<bool>& in_file = open_->notices.supplied;
      if (field.is_null() && (in_file.empty() || !in_file[directory.position])) {
        if (!directory.value.ok()) {
          return in_context(directory.value.error(), "column {}, from the directory name", name);
        }
        field = *directory.value;
      } else if (!directory.contradicted && !(directory.value.ok() && field == *directory.value)) {
        directory.contradicted = true;
        warn(fmt::format("column {} differs from the directory name; keeping the file's values", name));
      }
    }
    return row;
  }

  std::optional<CsvRecord> csv_record() const override {
    const std::optional<CsvRecord> record = open_->source->csv_record();
    if (!record || open_->directories.empty()) return record;
    positions_.assign(record->positions.begin(), record->positions.end());
    cells_.assign(record->cells.begin(), record->cells.begin() + std::ssize(positions_));
    for (const DirectoryColumn& directory : open_->directories) {
      const std::optional position(directory.position);
      if (contains(positions_, position)) return std::nullopt;  // row() compares the two values.
      positions_.push_back(position);
      cells_.push_back(directory.cell);
    }
    return CsvRecord{cells_, positions_};
  }

  std::vector<std::pair<size_t, text::CsvCell>> csv_cells() const override {
    auto cells = open_->source->csv_cells();
    for (const DirectoryColumn& directory : open_->directories)
      cells.emplace_back(directory.position, directory.cell);
    return cells;
  }

  size_t file_index() const override { return index_; }
  uint64_t position() const override { return is_open() ? open_->source->position() : 0; }
  std::string_view unit() const override { return is_open() ? open_->source->unit() : "line"; }
  bool ready() const override { return open_->source->ready(); }
  std::optional<double> progress() const override {
    return member().start + member().share * (is_open() ? open_->source->progress().value_or(0) : 0);
  }

 private:
  const InputSet::Member& member() const { return input_.members()[index_]; }
  bool is_open() const { return open_ && open_->source != nullptr; }
  void warn(const std::string& warning) { warnings_.add(member().file.name(), warning); }

  Status open_member() {
    open_.emplace(columns_);
    if (input_.has_inferred_columns()) open_->columns.use_for_new_table();
    for (const DirectoryValue& value : member().values) STROM_TRY(add_directory(value));
    auto source = member().file.read(open_->columns, open_->notices);
    pass_misfit();
    open_->source = STROM_TRY(std::move(source));
    return {};
  }

  Status add_directory(const DirectoryValue& value) {
    const std::optional<size_t> position = columns_.find(value.key);
    if (!position) return ignore_directory(value);
    if (!contains(columns_.wanted(), *position)) return {};
    const model::DataType& type = columns_.schema().columns()[*position].type;
    const text::CellRules& rules = input_.arguments().read.cells;
    DirectoryColumn directory{.position = *position};
    if (value.text && !contains(rules.nulls, *value.text)) {
      directory.cell = {.text = *value.text, .quoted = true};
      directory.value = text::parse_cell(*value.text, type, rules, notices_.rounded_time);
      notices_.note_zeros(*value.text, type, columns_.schema().columns()[*position].name);
      // DuckDB 1 writes null this way.
      if (*value.text == "NULL" && holds_text(type))
        warn("keeping NULL in the directory name as text; use --null NULL if it means null");
    }
    open_->directories.push_back(std::move(directory));
    open_->columns.supply_elsewhere(*position);
    return {};
  }

  // A directory that contains the whole input does not tell its rows apart, so it needs no column.
  Status ignore_directory(const DirectoryValue& value) {
    if (columns_.ignores_unknown() || contains(ignored_, value)) return {};
    const auto has_value = [&](const InputSet::Member& one) { return contains(one.values, value); };
    if (!std::ranges::all_of(input_.members(), has_value)) {
      notices_.misfit = value.key;
      return make_error(
          ErrorCode::kCorruptRecord,
          "the table has no column '{}' for the directory name; add it, or use --columns to read "
          "only some",
          excerpt(value.key));
    }
    ignored_.push_back(value);
    notices_.warnings.push_back(fmt::format(
        "ignoring '{}' in the directory name, since the table has no such column", excerpt(value.key)));
    return {};
  }

  void pass_misfit() {
    if (open_->notices.misfit) notices_.misfit = std::exchange(open_->notices.misfit, std::nullopt);
  }

  void pass_notices() {
    pass_misfit();
    LoadNotices& own = open_->notices;
    for (size_t& passed = open_->warnings_passed; passed < own.warnings.size(); ++passed)
      warn(own.warnings[passed]);
    notices_.empty_rows_kept += std::exchange(own.empty_rows_kept, 0);
    notices_.empty_rows_skipped += std::exchange(own.empty_rows_skipped, 0);
    notices_.headers_skipped += std::exchange(own.headers_skipped, 0);
    notices_.rounded_time = notices_.rounded_time || own.rounded_time;
    notices_.leading_zeros.merge(own.leading_zeros);
    for (auto& [column, paths] : own.zero_paths) notices_.zero_paths[column].merge(paths);
  }

  const InputSet& input_;
  const ColumnMatcher& columns_;
  LoadNotices& notices_;
  FileWarnings warnings_;
  size_t index_ = 0;
  std::optional<OpenMember> open_;
  std::vector<DirectoryValue> ignored_;
  // These hold the result of csv_record().
  mutable std::vector<text::CsvCell> cells_;
  mutable std::vector<std::optional<size_t>> positions_;
};

}  // namespace

std::unique_ptr<RowSource> read_in_sequence(const InputSet& input, const ColumnMatcher& columns,
                                            LoadNotices& notices) {
  return std::make_unique<SequenceSource>(input, columns, notices);
}

}  // namespace strom::load

#include "load/evolve_table.h"

#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "client/row_mapping.h"
#include "client/written_columns.h"
#include "load/column_change.h"
#include "load/evolved_type.h"
#include "load/load_file.h"
#include "load/row_check.h"
#include "model/column_fit.h"
#include "model/mirror_guard.h"
#include "model/number_types.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"
#include "model/table_index.h"
#include "text/progress.h"

namespace strom::load {

namespace {

// What one pass over the input has found.
struct InputSurvey {
  LoadNotices notices;
  std::set<std::string> misfits;  // These columns have refused a value that another type may hold.
  Status first_misfit;
  Status first_error;  // No other type resolves it.
  // By integer column, the first refusal of a text such as 1.500, which a DOUBLE would take and may corrupt.
  std::map<std::string, Error> doubts;
};

// It looks at all cells, since a row's error names only the first.
void note_doubts(const InputSet& input, const RowSource& source, const model::Schema& schema,
                 InputSurvey& survey) {
  const text::CellRules& rules = input.arguments().read.cells;
  for (const auto& [position, cell] : source.csv_cells()) {
    const model::Column& column = schema.columns()[position];
    if (!model::is_integer(column.type.root) || is_null_cell(cell, column.type, rules)) continue;
    const std::string_view doubt = text::doubt_about_integer(cell.text, rules);
    if (doubt.empty() || survey.doubts.contains(column.name)) continue;
    survey.doubts.emplace(column.name,
                          in_context(text::unexpected_cell(cell.text, column.type, doubt), "{}: column {}",
                                     input.place_text(source.file_index(), source.position()), column.name));
  }
}

Result<InputSurvey> survey_input(const InputSet& input, const model::TableInfo& table,
                                 const std::vector<std::string>& chosen) {
  STROM_TRY(client::columns_of(table, chosen));
  const ColumnMatcher columns(table.schema, chosen.empty() ? writable_columns(table.schema) : chosen,
                              chosen.empty() ? ColumnMatcher::Use::kAppend : ColumnMatcher::Use::kChosen);
  const client::RowRouter router = STROM_TRY(client::RowRouter::make(table));
  const RowCheck check(columns, table.is_partitioned() ? &router : nullptr);
  InputSurvey survey;
  const auto opened = input.read(columns, survey.notices);
  if (!opened.ok()) return in_context(opened.error(), "{}", input.name());
  RowSource& source = **opened;
  const auto in_place = [&](const Error& error) {
    return in_context(error, "{}", input.place_text(source.file_index(), source.position()));
  };
  text::Progress progress("checked");
  for (uint64_t records = 0;; ++records) {
    const Result<bool> more = source.advance();
    if (!more.ok()) return in_place(more.error());
    if (!*more) return survey;
    if (records % kRecordsPerProgress == 0) progress.show(records, source.progress());
    if (records < input.arguments().skip_rows) continue;
    const Result<format::RowValue> row = source.row();
    const Result<size_t> fits = row.ok() ? check.check(*row, survey.notices) : Result<size_t>(row.error());
    if (fits.ok()) continue;
    note_doubts(input, source, table.schema, survey);
    Status& error = survey.notices.misfit ? survey.first_misfit : survey.first_error;
    if (error.ok()) error = in_place(fits.error());
    if (auto misfit = std::exchange(survey.notices.misfit, std::nullopt))
      survey.misfits.insert(*std::move(misfit));
  }
}

// Finds the columns that a table needs for an input. Only a value that does not fit changes a type.
class EvolutionPlan {
 public:
  // The arguments outlive the plan.
  EvolutionPlan(const InputSet& input, const model::TableInfo& table, const std::vector<std::string>& chosen,
                admin::Session& session)
      : input_(input), table_(table), chosen_(chosen), session_(session), columns_(table.schema.columns()) {}

  // Returns the table's columns, some with other types, followed by the new ones.
  Result<model::Schema> make() {
    InputSet inspected = input_;  // Inference keeps a layout, while the load finds the header by its names.
    fields_ = STROM_TRY(inspected.infer_columns(inferred_));
    STROM_TRY(add_new_columns());
    // A row shows only its first misfit, so the input is read until no type changes.
    while (true) {
      model::TableInfo planned = table_;
      planned.schema = STROM_TRY(schema());
      InputSurvey survey = STROM_TRY(survey_input(input_, planned, chosen_));
      if (STROM_TRY(retype_columns(survey))) continue;
      STROM_TRY(check_writable(planned));
      if (input_.arguments().read.skip_bad_rows) return planned.schema;
      // A stray text also keeps its column from changing for the other values, so it is the cause to report.
      STROM_TRY(survey.first_error);
      STROM_TRY(survey.first_misfit);
      return planned.schema;
    }
  }

  // Returns the warnings of inference for the new and retyped columns. Call it after make().
  std::vector<std::string> warnings() const {
    std::vector<std::string> all;
    for (const model::Column& field : fields_) {
      const std::optional<size_t> at = matcher_.find(field.name);
      if (at ? columns_[*at].type == table_.schema.columns()[*at].type : !is_chosen(field)) continue;
      if (const auto own = inferred_.type_warnings.find(field.name); own != inferred_.type_warnings.end())
        all.insert(all.end(), own->second.begin(), own->second.end());
      if (const auto padded = inferred_.padded_fractions.find(field.name);
          padded != inferred_.padded_fractions.end())
        all.push_back(padded_fraction_warning(field.name, padded->second, "load it into a STRING column"));
    }
    return all;
  }

 private:
  bool is_chosen(const model::Column& field) const {
    return chosen_.empty() || contains(chosen_, field.name);
  }

  // Returns the error with which the writer or the servers would refuse the load, whatever its rows.
  Status check_writable(const model::TableInfo& planned) const {
    if (table_.options.ingest_read_only) return model::read_only_refusal(table_.path);
    if (!table_.has_primary_key()) return check_appended_columns(planned, chosen_);
    const auto written = STROM_TRY(client::WrittenColumns::make(planned, chosen_));
    // A replacement leaves an old column, which --columns does not name.
    const bool replaces = !std::ranges::equal(
        table_.schema.columns(), std::span(columns_).first(table_.schema.columns().size()),
        [](const model::Column& old, const model::Column& now) {
          return model::same_value_type(old.type, now.type) || model::is_widening(old.type, now.type);
        });
    if (chosen_.empty() || (written.left_out.empty() && !replaces)) return {};
    const std::optional<model::MergeEngine> engine = table_.options.merge_engine;
    if (engine && engine != model::MergeEngine::kAggregation) {
      return make_error(ErrorCode::kInvalidTargetColumn,
                        "the merge engine {} does not support partial updates; omit --columns",
                        to_string(*engine));
    }
    const auto groups = STROM_TRY(model::sequence_groups(table_.properties, table_.schema));
    STROM_TRY(
        model::check_whole_groups(groups, planned.schema, {written.targets.begin(), written.targets.end()}));
    const bool takes_not_null = engine || !groups.empty();
    for (const model::Column& column : table_.schema.columns()) {
      if (column.type.nullable || contains(table_.schema.primary_key(), column.name) ||
          contains(table_.schema.auto_increment_columns(), column.name) ||
          (takes_not_null && is_chosen(column)))
        continue;
      return make_error(ErrorCode::kInvalidTargetColumn,
                        "column {} is NOT NULL, so this partial update is not supported; omit --columns",
                        column.name);
    }
    return {};
  }

  Result<model::Schema> schema() const {
    model::SchemaBuilder builder;
    for (const model::Column& column : columns_) builder.column(column.name, column.type);
    if (table_.has_primary_key()) builder.primary_key(table_.schema.primary_key());
    for (const std::string& name : table_.schema.auto_increment_columns()) builder.auto_increment(name);
    return builder.build();
  }

  Status add_new_columns() {
    std::vector<std::string> names;
    bool shares_column = false;
    for (const model::Column& field : fields_) {
      const bool known = matcher_.find(field.name).has_value();
      shares_column = shares_column || known;
      if (known || !is_chosen(field)) continue;
      if (const auto at = matcher_.find(model::successor_of(std::string(text::trim_spaces(field.name))))) {
        const std::string& left = table_.schema.columns()[*at].name;
        return make_error(ErrorCode::kInvalidTable,
                          "a change of column {0} was interrupted; finish it with `strom table alter {1} "
                          "--rename-column {2}={0}`",
                          left.substr(0, left.size() - model::successor_of("").size()), table_.path, left);
      }
      names.push_back(field.name);
      columns_.push_back(field);
    }
    if (!shares_column) {
      return make_error(ErrorCode::kCorruptRecord,
                        "{} shares no column with table {}; check the file and its header", input_.name(),
                        table_.path);
    }
    return names.empty() ? Status() : model::check_new_columns(table_.schema, names);
  }

  // Returns whether a type has changed.
  Result<bool> retype_columns(InputSurvey& survey) {
    bool changed = false;
    for (const model::Column& field : fields_) {
      const std::optional<size_t> position = matcher_.find(field.name);
      if (!position) continue;
      model::Column& column = columns_[*position];
      const bool misfit = survey.misfits.contains(column.name);
      const std::set<std::string>& zeros = survey.notices.zero_paths[column.name];
      if (!misfit && zeros.empty()) continue;
      model::DataType type = evolved_type(column.type, field.type, zeros);
      // Text is inferred as DOUBLE, but a DECIMAL column stays exact.
      if (const auto exact = inferred_.exact_types.find(field.name);
          exact != inferred_.exact_types.end() && column.type.root == model::TypeRoot::kDecimal)
        type = evolved_type(column.type, exact->second, zeros);
      if (model::same_value_type(type, column.type)) continue;
      if (const auto doubt = survey.doubts.find(column.name);
          doubt != survey.doubts.end() && !holds_text(type) && !model::is_integer(type.root))
        return doubt->second;
      const Status allowed = check_retype(table_, table_.schema.columns()[*position], type, session_);
      const bool is_needed = misfit && !input_.arguments().read.skip_bad_rows;
      if (!allowed.ok() && (is_needed || allowed.code() != ErrorCode::kInvalidTable)) return allowed.error();
      if (!allowed.ok()) continue;  // The load warns of the lost zeros, or skips the rows.
      column.type = std::move(type);
      changed = true;
    }
    return changed;
  }

  const InputSet& input_;
  const model::TableInfo& table_;
  const std::vector<std::string>& chosen_;
  admin::Session& session_;
  const ColumnMatcher matcher_{table_.schema, {}, ColumnMatcher::Use::kChosen};
  std::vector<model::Column> columns_;  // These are the planned columns.
  std::vector<model::Column> fields_;   // These are the input's columns.
  LoadNotices inferred_;
};

// Returns a line for each column of `target` that is new or has another type.
std::vector<std::string> describe_changes(const model::TableInfo& table, const model::Schema& target) {
  std::vector<std::string> lines;
  for (const model::Column& column : target.columns()) {
    const model::Column* old = table.schema.find(column.name);
    if (old == nullptr) {
      lines.push_back(fmt::format("adding column {} {}", column.name, column.type));
    } else if (model::is_widening(old->type, column.type)) {
      lines.push_back(
          fmt::format("widening column {} from {} to {}; restart the table's readers and Flink jobs",
                      column.name, old->type, column.type));
    } else if (!model::same_value_type(old->type, column.type)) {
      const std::string aside = model::replaced_name(target, column.name);
      lines.push_back(fmt::format("changing column {} from {} to {}; the old column remains as {}",
                                  column.name, old->type, column.type, aside));
      lines.push_back(
          fmt::format("warning: restart the table's writers; until then their values for {} go to {}",
                      column.name, aside));
      if (!table.has_primary_key()) {
        lines.push_back(
            fmt::format("warning: a log's rows cannot be rewritten, so earlier rows are null in {0}, "
                        "and keep their values in {1}",
                        column.name, aside));
      }
      for (const model::TableIndex& index : model::table_indexes(table)) {
        if (contains(index.column_names(), column.name))
          lines.push_back(fmt::format("warning: index {} stays on {}; recreate it", index.name, aside));
      }
    }
  }
  return lines;
}

}  // namespace

Result<std::optional<model::TableInfo>> evolve_table(const InputSet& input, const model::TableInfo& table,
                                                     const std::vector<std::string>& columns,
                                                     admin::Session& session) {
  EvolutionPlan plan(input, table, columns, session);
  const Result<model::Schema> target = plan.make();
  if (!target.ok())
    return reword(target.error(), "{}. The table was not changed, and nothing was loaded",
                  target.error().message);
  const std::vector<std::string> changes = describe_changes(table, *target);
  if (changes.empty()) return std::optional(table);
  for (const std::string& line : changes) fmt::print(stderr, "{}\n", printable(line));
  for (const std::string& warning : plan.warnings()) fmt::print(stderr, "warning: {}\n", printable(warning));
  if (!input.arguments().dry_run) return std::optional(STROM_TRY(change_columns(table, *target, session)));
  fmt::print(stderr, "the input fits {} after these changes; the dry run has made none\n", table.path);
  return std::optional<model::TableInfo>();
}

}  // namespace strom::load

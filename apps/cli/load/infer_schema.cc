#include "cli/load/infer_schema.h"

#include <algorithm>
#include <map>

#include "base/display_text.h"
#include "cli/load/json_reader.h"
#include "cli/load/type_guess.h"
#include "cli/output/progress.h"
#include "text/json_value.h"

namespace strom::app {

namespace {

constexpr size_t kMaxInferredFields = 1000;  // an object with more is data, not structure

class JsonGuess {
 public:
  void add(const text::Json& json, const text::CellRules& rules) {
    if (json.is_array()) {
      elements_.resize(1);
      for (const text::Json& element : json) elements_[0].add(element, rules);
    } else if (json.is_object()) {
      for (const auto& member : json.items()) add_member(member.key(), member.value(), rules);
    } else if (json.is_string()) {
      const auto& text = json.get_ref<const std::string&>();
      if (std::ranges::find(rules.nulls, text) == rules.nulls.end()) scalars_.add_string(text, rules);
    } else if (!json.is_null()) {
      const std::string text = text::json_source_text(json);
      if (text == "NaN" && std::ranges::find(rules.nulls, text) != rules.nulls.end()) return;
      has_nan_ = has_nan_ || text == "NaN";
      scalars_.add_text(text, rules.for_typed());
    }
    has_scalars_ = has_scalars_ || (!json.is_structured() && !json.is_null());
  }

  model::DataType type() const {
    const int shapes = (has_scalars_ ? 1 : 0) + (elements_.empty() ? 0 : 1) + (names_.empty() ? 0 : 1);
    if (shapes != 1 || too_wide()) return model::DataType::string();
    if (has_scalars_) return scalars_.type();
    if (!elements_.empty()) return model::DataType::array(elements_[0].type());
    std::vector<model::DataField> fields;
    for (model::Column& column : columns())
      fields.push_back({std::move(column.name), std::move(column.type)});
    return model::DataType::row(std::move(fields));
  }

  bool too_wide() const { return names_.size() > kMaxInferredFields; }
  std::vector<model::Column> columns() const {
    std::vector<model::Column> columns(names_.size());
    for (const auto& [name, position] : names_) columns[position] = {name, members_[position].type()};
    return columns;
  }
  void note_null_texts(LoadNotices& notices) const {
    for (const auto& [name, position] : names_) {
      const JsonGuess& member = members_[position];
      member.scalars_.explain_string(name, notices.warnings);
      if (!member.has_nan_ || !holds_text(member.type())) continue;
      notices.warnings.push_back(fmt::format(
          "column {} is a STRING and keeps NaN as text; use --null NaN if that means null", excerpt(name)));
    }
  }

 private:
  void add_member(const std::string& name, const text::Json& value, const text::CellRules& rules) {
    if (too_wide()) return;
    const size_t position = names_.try_emplace(name, names_.size()).first->second;
    members_.resize(names_.size());
    members_[position].add(value, rules);
  }

  TypeGuess scalars_;
  bool has_scalars_ = false;
  bool has_nan_ = false;
  std::vector<JsonGuess> elements_;  // one, if there were arrays
  std::map<std::string, size_t> names_;
  std::vector<JsonGuess> members_;
};

}  // namespace

Result<std::vector<model::Column>> infer_json_columns(text::ByteStream& text, const ReadOptions& options,
                                                      LoadNotices& notices) {
  JsonReader reader(text);
  JsonGuess guess;
  Progress progress("inspected");
  for (uint64_t records = 0;; ++records) {
    if (records % kRecordsPerProgress == 0) progress.show(records, text.progress());
    const auto record = reader.next();
    if (!record.ok()) return in_line(reader.line(), record.error());
    if (record->empty()) break;
    const auto json = text::parse_json_record(*record);
    if (!json.ok() && !options.skip_bad_rows) return in_line(reader.line(), json.error());
    if (json.ok()) guess.add(*json, options.cells);
  }
  if (guess.too_wide())
    return make_error(ErrorCode::kCorruptRecord, "the records have more than {} different fields",
                      kMaxInferredFields);
  guess.note_null_texts(notices);
  return guess.columns();
}

}  // namespace strom::app

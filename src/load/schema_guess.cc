#include "load/schema_guess.h"

#include <map>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/options_value.h"
#include "base/strings.h"
#include "load/common_type.h"
#include "text/json_value.h"

namespace strom::load {

namespace {

constexpr size_t kMaxInferredFields = 1000;  // An object with more is data, not structure.

}  // namespace

// What the text files say about a record, a column or a nested value.
struct SchemaGuess::Node {
  std::string name;
  TypeGuess scalars;
  bool has_scalars = false;
  bool has_nan = false;
  bool too_wide = false;
  std::vector<Node> elements;  // It has one entry if there were arrays.
  std::vector<Node> members;
  std::map<std::string, size_t> positions;

  size_t position_of(const std::string& key) {
    const auto [entry, added] = positions.try_emplace(key, members.size());
    if (added) members.emplace_back().name = key;
    return entry->second;
  }

  void add(const text::Json& json, const text::CellRules& rules) {
    if (json.is_array()) {
      elements.resize(1);
      for (const text::Json& element : json) elements[0].add(element, rules);
    } else if (json.is_object()) {
      for (const auto& member : json.items()) {
        if (too_wide) return;
        const size_t position = position_of(member.key());
        members[position].add(member.value(), rules);
        too_wide = members.size() > kMaxInferredFields;
      }
    } else if (json.is_string()) {
      const auto& text = json.get_ref<const std::string&>();
      if (!contains(rules.nulls, text)) scalars.add_string(text, rules);
    } else if (!json.is_null()) {
      const std::string text = text::json_source_text(json);
      if (text == "NaN" && contains(rules.nulls, text)) return;
      has_nan = has_nan || text == "NaN";
      scalars.add_text(text, rules.for_typed());
    }
    has_scalars = has_scalars || (!json.is_structured() && !json.is_null());
  }

  model::DataType type() const {
    const int shapes = (has_scalars ? 1 : 0) + (elements.empty() ? 0 : 1) + (members.empty() ? 0 : 1);
    if (shapes == 0) return unknown_type();
    if (shapes > 1 || too_wide) return model::DataType::string();
    if (has_scalars) return scalars.type();
    if (!elements.empty()) return model::DataType::array(elements[0].type());
    std::vector<model::DataField> fields;
    fields.reserve(members.size());
    for (const Node& member : members) fields.push_back({member.name, member.type()});
    return model::DataType::row(std::move(fields));
  }
};

// Where a column comes from, and the common type of the files that declare one.
struct SchemaGuess::Origin {
  bool csv = false;
  bool directory = false;
  model::DataType type = unknown_type();
  std::string first;      // This names the first type and its file.
  std::string different;  // This names the last file that changed the type, or else the first that differs.

  void add(const model::DataType& next, std::string_view file) {
    if (next == unknown_type() || next == type) return;
    const model::DataType before = std::exchange(type, common_type(type, next));
    if (before == type && !different.empty()) return;
    (first.empty() ? first : different) = fmt::format("{} in {}", without_unknown(next), file);
  }
};

SchemaGuess::SchemaGuess() : record_(std::make_unique<Node>()) {}
SchemaGuess::~SchemaGuess() = default;

SchemaGuess::Origin& SchemaGuess::origin_of(size_t position) {
  origins_.resize(record_->members.size());
  return origins_[position];
}

void SchemaGuess::count_records(uint64_t records, std::optional<double> done) {
  records_ += records;
  if (records_ < records_shown_ + kRecordsPerProgress) return;
  records_shown_ = records_;
  if (done || file_.share < 1) done = file_.start + file_.share * done.value_or(0);
  progress_.show(records_, done);
}

Status SchemaGuess::add_json_record(std::string_view record, const text::CellRules& rules) {
  record_->add(STROM_TRY(text::parse_json_record(record)), rules);
  origins_.resize(record_->members.size());
  return {};
}

Status SchemaGuess::check_json_width() const {
  if (!record_->too_wide) return {};
  return make_error(ErrorCode::kCorruptRecord, "the records have more than {} different fields",
                    kMaxInferredFields);
}

void SchemaGuess::add_csv_column(const std::string& name, const TypeGuess& values) {
  const size_t position = record_->position_of(name);
  origin_of(position).csv = true;
  Node& column = record_->members[position];
  column.scalars.merge(values);
  column.has_scalars = column.has_scalars || !values.empty();
}

void SchemaGuess::add_typed_column(const model::Column& column) {
  origin_of(record_->position_of(column.name)).add(column.type, file_.name);
}

void SchemaGuess::add_directory_value(const DirectoryValue& value, const text::CellRules& rules) {
  const size_t known = record_->members.size();
  const size_t position = record_->position_of(value.key);
  Origin& origin = origin_of(position);
  origin.directory = origin.directory || position == known;
  if (!origin.directory || !value.text || contains(rules.nulls, *value.text)) return;
  record_->members[position].scalars.add_text(*value.text, rules);
  record_->members[position].has_scalars = true;
}

bool SchemaGuess::empty() const { return record_->members.empty(); }

model::DataType SchemaGuess::text_type(size_t position, LoadNotices& notices) const {
  const Node& column = record_->members[position];
  if (decimal_commas_ && origins_[position].csv && !column.scalars.ambiguous_point().empty()) {
    notices.warnings.push_back(
        fmt::format("column {} is a STRING because '{}' is ambiguous in a file with decimal commas; use "
                    "--decimal-comma if the point separates thousands",
                    excerpt(column.name), column.scalars.ambiguous_point()));
    return model::DataType::string();
  }
  column.scalars.explain_string(column.name, notices.warnings);
  if (std::string padded = column.scalars.padded_fraction(); !padded.empty())
    notices.padded_fractions[column.name] = std::move(padded);
  if (const auto exact = column.scalars.exact_type()) notices.exact_types[column.name] = *exact;
  if (column.has_nan && holds_text(column.type())) {
    notices.warnings.push_back(
        fmt::format("column {} is a STRING and keeps NaN as text; use --null NaN if that means null",
                    excerpt(column.name)));
  }
  return column.type();
}

std::vector<model::Column> SchemaGuess::columns(LoadNotices& notices) const {
  STROM_CHECK(origins_.size() == record_->members.size(), "every column has an origin");
  std::vector<model::Column> columns;
  std::map<std::string, size_t> by_lower_name;
  for (size_t i = 0; i < origins_.size(); ++i) {
    Origin origin = origins_[i];
    const auto earlier = std::ssize(notices.warnings);
    origin.add(text_type(i, notices), "the text files");
    columns.push_back({record_->members[i].name, without_unknown(origin.type)});
    if (const auto [first, added] = by_lower_name.try_emplace(to_lower(columns[i].name), i); !added) {
      notices.warnings.push_back(
          fmt::format("columns {} and {} differ only in case; in SQL, the second has a suffix such as _1",
                      excerpt(columns[first->second].name), excerpt(columns[i].name)));
    }
    if (!origin.different.empty()) {
      notices.warnings.push_back(
          fmt::format("column {} is {} and {}, so it becomes {}; --column sets another type",
                      excerpt(columns[i].name), origin.first, origin.different, columns[i].type));
    }
    notices.type_warnings[columns[i].name].assign(notices.warnings.begin() + earlier, notices.warnings.end());
  }
  return columns;
}

}  // namespace strom::load

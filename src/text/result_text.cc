#include "text/result_text.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include <fmt/format.h>

#include "base/display_text.h"
#include "text/csv.h"

namespace strom::text {

namespace {

// These are in the order of ResultFormat.
constexpr std::array<std::string_view, 4> kResultFormatNames{"json", "jsonl", "csv", "arrow"};

// DuckDB exports these integers as decimals. A sum of integers has such a type.
bool is_wide_integer(const ResultColumn& column) {
  return column.type.root == model::TypeRoot::kDecimal && column.sql_type.ends_with("INT");
}

}  // namespace

std::optional<ResultFormat> parse_result_format(std::string_view name) {
  const auto* found = std::ranges::find(kResultFormatNames, name);
  if (found == kResultFormatNames.end()) return std::nullopt;
  return static_cast<ResultFormat>(found - kResultFormatNames.begin());
}

std::string_view name_of(ResultFormat format) { return kResultFormatNames.at(static_cast<size_t>(format)); }

ResultText::ResultText(ResultFormat format, std::vector<ResultColumn> columns, bool quote_bigints)
    : format_(format), columns_(std::move(columns)), json_(quote_bigints) {
  std::set<std::string> taken;
  for (const ResultColumn& column : columns_) taken.insert(column.name);
  std::map<std::string, int> uses;
  for (ResultColumn& column : columns_) {
    if (int& suffix = uses[column.name]; suffix++ > 0) {
      while (taken.contains(fmt::format("{}_{}", column.name, suffix - 1))) ++suffix;
      std::string unique = fmt::format("{}_{}", column.name, suffix - 1);
      if (warnings_.empty()) {
        warnings_.push_back(
            fmt::format("duplicate column name '{}' was changed to '{}'; choose names with AS",
                        excerpt(column.name), excerpt(unique)));
      }
      taken.insert(unique);
      column.name = std::move(unique);
    }
    json_.append_string(members_.emplace_back(), column.name);
    members_.back() += ':';
  }
}

void ResultText::begin(std::string& out) {
  if (format_ == ResultFormat::kJsonLines) return;
  if (format_ == ResultFormat::kJson) out += R"({"columns":[)";
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (i > 0) out += ',';
    if (format_ == ResultFormat::kCsv) {
      append_csv(out, columns_[i].name, ',');
      continue;
    }
    out += R"({"name":)";
    json_.append_string(out, columns_[i].name);
    out += R"(,"type":)";
    json_.append_string(out, columns_[i].sql_type);
    out += '}';
  }
  out += format_ == ResultFormat::kJson ? R"(],"rows":[)" : "\n";
}

void ResultText::add_csv(std::string& out, const format::RowValue& row) {
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (i > 0) out += ',';
    const format::Value& value = row.fields[i];
    if (value.is_null()) continue;
    std::string cell;
    if (value.is<format::ArrayValue>() || value.is<format::MapValue>() || value.is<format::RowValue>()) {
      json_.append(cell, value, columns_[i].type);
    } else {
      cell = typed_text(value, columns_[i].type);
    }
    append_csv(out, cell, ',');
  }
  out += '\n';
}

void ResultText::add(std::string& out, const format::RowValue& row) {
  if (format_ == ResultFormat::kCsv) return add_csv(out, row);
  if (!std::exchange(first_, false) && format_ == ResultFormat::kJson) out += ',';
  out += '{';
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (i > 0) out += ',';
    out += members_[i];
    if (is_wide_integer(columns_[i]) && !row.fields[i].is_null()) {
      json_.append_bigint(out, typed_text(row.fields[i], columns_[i].type));
    } else {
      json_.append(out, row.fields[i], columns_[i].type);
    }
  }
  out += format_ == ResultFormat::kJson ? "}" : "}\n";
}

std::vector<std::string> ResultText::warnings() const {
  std::vector<std::string> all = warnings_;
  json_.add_warnings(all);
  return all;
}

}  // namespace strom::text

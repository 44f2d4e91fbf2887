#include "ingest/mysql/key_lookup.h"

#include <chrono>
#include <cmath>
#include <unordered_set>

#include "ingest/mysql/packed_values.h"
#include "ingest/mysql/selection.h"

namespace strom::ingest::mysql {
namespace {

// MariaDB turns a list of 1,000 values into a subquery, which compares them by other rules.
constexpr size_t kKeysPerList = 990;
// The server tests each row that it finds against the alternatives in turn.
constexpr size_t kKeysPerDisjunction = 100;
constexpr size_t kMaxLookupBytes = 512 << 10;
constexpr int64_t kLookupMillisPerDay = 86'400'000;

std::string temporal_literal(const Column& column, format::Timestamp value) {
  using namespace std::chrono;
  const sys_time<Millis> instant{Millis(value.millis)};
  if (instant < sys_days(year(0) / 1 / 1) || instant >= sys_days(year(10'000) / 1 / 1)) return "NULL";
  const year_month_day date(floor<days>(instant));
  const auto millis = static_cast<uint32_t>((instant - floor<days>(instant)).count());
  const CivilTime time{.year = static_cast<uint32_t>(int{date.year()}),
                       .month = unsigned{date.month()},
                       .day = unsigned{date.day()},
                       .hour = millis / 3'600'000,
                       .minute = millis / 60'000 % 60,
                       .second = millis / 1000 % 60,
                       .micros = millis % 1000 * 1000 + value.nanos_of_milli / 1000};
  if (column.kind == ColumnKind::kDate) return "'" + time.date_text() + "'";
  return "'" +
         (column.kind == ColumnKind::kTime ? time.time_text(column.scale)
                                           : time.datetime_text(column.scale)) +
         "'";
}

std::string text_literal(const CatalogColumn& column, const std::string& text) {
  if (column.kind == ColumnKind::kDecimal) {
    const std::string_view digits = std::string_view(text).substr(text.starts_with('-') ? 1 : 0);
    const bool valid = !digits.empty() && digits != "." && std::ranges::count(digits, '.') <= 1 &&
                       digits.find_first_not_of("0123456789.") == std::string_view::npos;
    return valid ? text : "NULL";
  }
  if (column.charset->is_binary() || column.charset->name() == "utf8mb4") return string_literal(text);
  // An implicit conversion would fail the query if the column's character set lacks a character.
  return fmt::format("CONVERT({} USING {}) COLLATE {}", string_literal(text), column.charset->name(),
                     quote_name(column.collation));
}

// Returns SQL that equals at least the stored value that decodes to `value`.
std::string lookup_literal(const CatalogColumn& column, const format::Value& value) {
  if (const auto* text = value.get_if<std::string>()) return text_literal(column, *text);
  if (const auto* bytes = value.get_if<Buffer>()) return string_literal(as_text(*bytes), "binary");
  if (const auto* instant = value.get_if<format::Timestamp>()) return temporal_literal(column, *instant);
  if (const auto* number = value.get_if<int32_t>()) {
    if (column.kind == ColumnKind::kDate) return temporal_literal(column, {*number * kLookupMillisPerDay});
    if (column.kind == ColumnKind::kTime) return temporal_literal(column, {*number});
  }
  if (value.is<float>() || value.is<double>()) {
    const double real = value.is<float>() ? value.get<float>() : value.get<double>();
    return std::isfinite(real) ? fmt::format("{:.17e}", real) : "NULL";
  }
  return format::debug_text(value);
}

bool is_enum_or_set(const CatalogColumn& column) {
  return column.kind == ColumnKind::kEnum || column.kind == ColumnKind::kSet;
}

std::string key_condition(const Selection& selection, const format::RowValue& key) {
  std::string condition;
  for (size_t i = 0; i < key.fields.size(); ++i) {
    const CatalogColumn& column = *selection.columns()[i];
    std::string name = quote_name(column.name);
    // An index does not find the empty string that stands for an invalid label.
    if (is_enum_or_set(column) && key.fields[i] == format::Value("")) name = fmt::format("CONCAT({})", name);
    condition += fmt::format("{}{} = {}", i == 0 ? "" : " AND ", name, lookup_literal(column, key.fields[i]));
  }
  return condition;
}

// Returns a condition for as many of the keys as one query should take, and their number.
std::pair<std::string, size_t> batch_condition(const Selection& selection,
                                               std::span<const format::RowValue> keys) {
  const CatalogColumn& first = *selection.columns().front();
  const bool as_list = selection.columns().size() == 1 && !is_enum_or_set(first);
  const size_t limit = std::min(keys.size(), as_list ? kKeysPerList : kKeysPerDisjunction);
  std::string sql;
  size_t count = 0;
  for (; count < limit && sql.size() < kMaxLookupBytes; ++count) {
    if (count > 0) sql += as_list ? "," : " OR ";
    sql +=
        as_list ? lookup_literal(first, keys[count].fields.front()) : key_condition(selection, keys[count]);
  }
  return {as_list ? fmt::format("{} IN ({})", quote_name(first.name), sql) : sql, count};
}

Result<KeyValues> look_up_keys(Connection& connection, const CatalogTable& present,
                               const Selection& selection, std::span<const format::RowValue> keys) {
  KeyValues missing;
  while (!keys.empty()) {
    const auto [condition, count] = batch_condition(selection, keys);
    std::vector<OwnedCell> cells;
    STROM_TRY(connection.for_each_row(
        fmt::format("SELECT {} FROM {} WHERE {}", selection.sql(), present.from_clause(), condition),
        [&](Connection::Cells row) { cells.insert(cells.end(), row.begin(), row.end()); }));
    // Different values of one type never have the same text.
    std::unordered_set<std::string> found(count);
    for (size_t i = 0; i < cells.size(); i += selection.columns().size())
      found.insert(format::debug_text(STROM_TRY(selection.convert(std::span(cells).subspan(i))).values));
    for (const format::RowValue& key : keys.first(count)) {
      if (!found.contains(format::debug_text(key))) missing.push_back(key);
    }
    keys = keys.subspan(count);
  }
  return missing;
}

}  // namespace

Result<std::optional<KeyValues>> find_missing_keys(Connection& connection, ServerCatalog& catalog,
                                                   const SourceTable& table, const KeyValues& keys) {
  std::optional<KeyValues> missing;
  const auto look_up = [&](const CatalogTable& present, const Selection& selection) -> Status {
    missing = STROM_TRY(look_up_keys(connection, present, selection, keys));
    return {};
  };
  STROM_TRY(with_selection(connection, catalog, table, look_up));
  return missing;
}

}  // namespace strom::ingest::mysql

// RowBuilder: turns the source's values into Strom's, one column after the other. The copy and the binlog
// both end here, so that they agree on every value. Pure.
#pragma once

#include <charconv>

#include "ingest/mysql/column.h"
#include "ingest/mysql/packed_values.h"

namespace strom::ingest::mysql {

// Returns nothing unless the whole text is a number of the type.
template <class T>
std::optional<T> parse_number(std::string_view text) {
  T value{};
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
  return error == std::errc() && end == text.end() ? std::optional(value) : std::nullopt;
}

// Each call adds one value, or records it as invalid. `type` is the column's target_type().
class RowBuilder {
 public:
  explicit RowBuilder(size_t columns) { row_.values.fields.reserve(columns); }

  void add(format::Value value) { row_.values.fields.push_back(std::move(value)); }
  void add_invalid(std::string text, bool zero_date = false);
  // An unsigned number of 64 bits is passed as its bit pattern.
  void add_integer(const model::DataType& type, int64_t value);
  void add_real(const Column& column, double value);
  void add_decimal(const model::DataType& type, std::string canonical_text);
  void add_temporal(const Column& column, const CivilTime& time);
  void add_instant(int64_t seconds, uint32_t micros);
  Status add_text(const Column& column, std::string_view bytes);
  // Requires the 16 bytes of an address.
  void add_inet6(ByteView address);
  // Adds a cell of a query's result, which was selected with select_expression().
  Status add_selected(const Column& column, const model::DataType& type, std::string_view cell);

  SourceRow finish() && { return std::move(row_); }

 private:
  SourceRow row_;
};

// Returns the SQL that reads a column without loss.
std::string select_expression(const Column& column);
// Requires 16 bytes.
std::string uuid_text(ByteView bytes);
// Returns the approximate memory of a row.
size_t decoded_bytes(const SourceRow& row);

}  // namespace strom::ingest::mysql

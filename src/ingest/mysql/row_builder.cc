#include "ingest/mysql/row_builder.h"

#include <chrono>

#include <arpa/inet.h>

namespace strom::ingest::mysql {
namespace {

constexpr int64_t kSecondsPerDay = 86'400;
constexpr size_t kMaxQuotedBytes = 32;

// Parses "2024-02-29", "-838:59:59.5" or a date with a time.
std::optional<CivilTime> parse_civil(std::string_view text, bool has_date) {
  CivilTime time{.negative = text.starts_with('-')};
  if (time.negative) text.remove_prefix(1);
  uint32_t* const fields[] = {&time.year,   &time.month,  &time.day,   &time.hour,
                              &time.minute, &time.second, &time.micros};
  for (uint32_t* field : std::span(fields).subspan(has_date ? 0 : 3)) {
    const auto [end, error] = std::from_chars(text.begin(), text.end(), *field);
    if (error != std::errc()) break;
    if (field == &time.micros) {
      for (auto digits = end - text.begin(); digits < kMaxSecondDigits; ++digits) *field *= 10;
    }
    if (end == text.end()) return time;
    text = {end + 1, text.end()};
  }
  return std::nullopt;
}

template <class T>
Result<T> expect_parsed(std::optional<T> value, const Column& column) {
  if (value) return *value;
  return make_error(kTableBroken, "the source returned a value that does not have the type of column {}",
                    column.name);
}

}  // namespace

void RowBuilder::add_invalid(std::string text, bool zero_date) {
  row_.invalid.push_back(
      {.column = row_.values.fields.size(), .text = std::move(text), .zero_date = zero_date});
  add(nullptr);
}

void RowBuilder::add_integer(const model::DataType& type, int64_t value) {
  switch (type.root) {
    case model::TypeRoot::kBoolean:
      return add(value != 0);
    case model::TypeRoot::kTinyInt:
      return add(static_cast<int8_t>(value));
    case model::TypeRoot::kSmallInt:
      return add(static_cast<int16_t>(value));
    case model::TypeRoot::kInteger:
      return add(static_cast<int32_t>(value));
    case model::TypeRoot::kBigInt:
      return add(value);
    default:
      return add(format::Decimal{.unscaled = static_cast<uint64_t>(value), .precision = type.precision});
  }
}

void RowBuilder::add_real(const Column& column, double value) {
  if (value == 0) value = 0;  // Queries do not always show the sign of zero, and keys ignore it.
  add(column.kind == ColumnKind::kFloat ? format::Value(static_cast<float>(value)) : format::Value(value));
}

void RowBuilder::add_decimal(const model::DataType& type, std::string canonical_text) {
  if (type.root == model::TypeRoot::kString) return add(std::move(canonical_text));
  const auto number = format::parse_decimal(canonical_text, type.precision, type.scale);
  if (!number.ok()) return add_invalid(std::move(canonical_text));
  add(*number);
}

void RowBuilder::add_temporal(const Column& column, const CivilTime& time) {
  if (column.kind == ColumnKind::kTimeText) return add(time.time_text(column.scale));
  const int64_t seconds = (int64_t{time.hour} * 60 + time.minute) * 60 + time.second;
  if (column.kind == ColumnKind::kTime) {
    if (time.negative || seconds >= kSecondsPerDay) return add_invalid(time.time_text(column.scale));
    return add(static_cast<int32_t>(seconds * 1000 + time.micros / 1000));
  }
  const bool date_only = column.kind == ColumnKind::kDate;
  const auto date = std::chrono::year(static_cast<int>(time.year)) / std::chrono::month(time.month) /
                    std::chrono::day(time.day);
  if (!date.ok()) {
    const bool zero = time.year == 0 && time.month == 0 && time.day == 0;
    return add_invalid(date_only ? time.date_text() : time.datetime_text(column.scale), zero);
  }
  const int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  if (date_only) return add(static_cast<int32_t>(days));
  add_instant(days * kSecondsPerDay + seconds, time.micros);
}

void RowBuilder::add_instant(int64_t seconds, uint32_t micros) {
  add(format::Timestamp{.millis = seconds * 1000 + micros / 1000,
                        .nanos_of_milli = static_cast<int32_t>(micros % 1000 * 1000)});
}

Status RowBuilder::add_text(const Column& column, std::string_view bytes) {
  // Two keys of the source must not become one.
  auto text = STROM_TRY(column.charset->to_utf8(bytes, column.in_key && column.kind == ColumnKind::kText));
  if (text) {
    add(std::move(*text));
  } else {
    add_invalid(string_literal(bytes.substr(0, kMaxQuotedBytes), column.charset->name()) +
                (bytes.size() > kMaxQuotedBytes ? "..." : ""));
  }
  return {};
}

void RowBuilder::add_inet6(ByteView address) {
  STROM_CHECK(address.size() == sizeof(in6_addr), "an IPv6 address has {} bytes", address.size());
  char buffer[INET6_ADDRSTRLEN] = {};
  inet_ntop(AF_INET6, address.data(), buffer, sizeof(buffer));
  std::string text = buffer;
  // Unlike inet_ntop, MariaDB also abbreviates a single group of zeros.
  const size_t zero = (':' + text + ':').find(":0:");
  if (zero != std::string::npos && !text.contains("::"))
    text.replace(zero, 1, zero == 0 || zero + 1 == text.size() ? ":" : "");
  add(std::move(text));
}

Status RowBuilder::add_selected(const Column& column, const model::DataType& type, std::string_view cell) {
  using enum ColumnKind;
  switch (column.kind) {
    case kInteger:
    case kYear:
    case kBit:
      if (const auto positive = parse_number<uint64_t>(cell)) {
        add_integer(type, static_cast<int64_t>(*positive));
      } else {
        add_integer(type, STROM_TRY(expect_parsed(parse_number<int64_t>(cell), column)));
      }
      break;
    case kFloat:
    case kDouble:
      add_real(column, STROM_TRY(expect_parsed(parse_number<double>(cell), column)));
      break;
    case kDecimal:
      add_decimal(type, canonical_decimal(cell));
      break;
    case kTime:
    case kTimeText:
      add_temporal(column, STROM_TRY(expect_parsed(parse_civil(cell, false), column)));
      break;
    case kDate:
    case kDateTime:
    case kTimestamp:
      add_temporal(column, STROM_TRY(expect_parsed(parse_civil(cell, true), column)));
      break;
    case kText:
    case kEnum:
    case kSet:
      return add_text(column, cell);
    case kBytes:
      add(Buffer(cell.begin(), cell.end()));
      break;
    case kJson:
    case kUuid:
    case kInet4:
      add(std::string(cell));
      break;
    case kInet6:
      if (uint8_t address[sizeof(in6_addr)]; inet_pton(AF_INET6, std::string(cell).c_str(), address) == 1) {
        add_inet6(address);
      } else {
        add_invalid(std::string(cell));
      }
  }
  return {};
}

std::string select_expression(const Column& column) {
  std::string name = quote_name(column.name);
  // The server prints a FLOAT with six digits, but the result of arithmetic exactly.
  if (column.kind == ColumnKind::kFloat || column.kind == ColumnKind::kDouble) return name + " * 1e0";
  if (column.kind == ColumnKind::kBit) return fmt::format("CAST({} AS UNSIGNED)", name);
  return name;
}

std::string uuid_text(ByteView bytes) {
  std::string text = to_hex(bytes);
  for (const size_t dash : {8, 13, 18, 23}) text.insert(dash, 1, '-');
  return text;
}

size_t decoded_bytes(const SourceRow& row) {
  size_t bytes = sizeof(row) + row.values.fields.size() * sizeof(format::Value);
  for (const format::Value& value : row.values.fields) {
    if (const auto* text = value.get_if<std::string>()) bytes += text->size();
    if (const auto* buffer = value.get_if<Buffer>()) bytes += buffer->size();
  }
  return bytes;
}

}  // namespace strom::ingest::mysql

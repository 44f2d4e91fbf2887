#include "ingest/mysql/packed_values.h"

namespace strom::ingest::mysql {
namespace {

// A decimal is stored in big-endian groups of nine digits, counted from the point.
constexpr int kGroupDigits = 9;
constexpr size_t kGroupBytes[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
constexpr int kMaxStoredDigits = 81;

size_t digit_bytes(int digits) {
  return digits / kGroupDigits * kGroupBytes[kGroupDigits] + kGroupBytes[digits % kGroupDigits];
}

void append_digit_group(ByteReader& reader, int digits, std::string& text) {
  if (digits == 0) return;
  uint64_t group = reader.big_endian(kGroupBytes[digits]);
  text.append(digits, '0');
  for (int i = 1; i <= digits; ++i, group /= 10) text[text.size() - i] = static_cast<char>('0' + group % 10);
  if (group != 0) reader.fail();
}

uint32_t bit_field(uint64_t value, int lowest, int count) {
  return static_cast<uint32_t>(value >> lowest) & ((1U << count) - 1);
}

}  // namespace

CivilTime CivilTime::unpack_time(int64_t packed) {
  const uint64_t bits = packed < 0 ? -static_cast<uint64_t>(packed) : packed;
  return {.negative = packed < 0,
          .hour = bit_field(bits, 36, 10),
          .minute = bit_field(bits, 30, 6),
          .second = bit_field(bits, 24, 6),
          .micros = bit_field(bits, 0, 24)};
}

CivilTime CivilTime::unpack_datetime(uint64_t packed) {
  const uint32_t months = bit_field(packed, 46, 17);  // A year has 13, since the month may be zero.
  return {.year = months / 13,
          .month = months % 13,
          .day = bit_field(packed, 41, 5),
          .hour = bit_field(packed, 36, 5),
          .minute = bit_field(packed, 30, 6),
          .second = bit_field(packed, 24, 6),
          .micros = bit_field(packed, 0, 24)};
}

std::string CivilTime::date_text() const { return fmt::format("{:04}-{:02}-{:02}", year, month, day); }

std::string CivilTime::time_text(int scale) const {
  std::string text = fmt::format("{}{:02}:{:02}:{:02}", negative ? "-" : "", hour, minute, second);
  if (scale > 0) text += fmt::format(".{:06}", micros).substr(0, 1 + scale);
  return text;
}

size_t decimal_bytes(int precision, int scale) {
  if (scale < 0 || scale > precision || precision > kMaxStoredDigits) return 0;
  return digit_bytes(precision - scale) + digit_bytes(scale);
}

Result<std::string> unpack_decimal(ByteView bytes, int precision, int scale) {
  if (bytes.empty() || bytes.size() != decimal_bytes(precision, scale)) return corrupt("DECIMAL");
  // The first bit is set, and then all bits of a negative number are inverted.
  const bool negative = (bytes[0] & 0x80) == 0;
  uint8_t magnitude[kMaxStoredDigits] = {};
  for (size_t i = 0; i < bytes.size(); ++i) magnitude[i] = negative ? ~bytes[i] : bytes[i];
  magnitude[0] &= 0x7F;

  ByteReader reader(magnitude);
  std::string text = negative ? "-0" : "0";
  append_digit_group(reader, (precision - scale) % kGroupDigits, text);
  for (int i = 0; i < (precision - scale) / kGroupDigits; ++i) append_digit_group(reader, kGroupDigits, text);
  if (scale > 0) text += '.';
  for (int left = scale; left > 0; left -= kGroupDigits)
    append_digit_group(reader, std::min(left, kGroupDigits), text);
  if (reader.failed()) return corrupt("DECIMAL");
  return canonical_decimal(text);
}

std::string canonical_decimal(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative) text.remove_prefix(1);
  while (text.size() > 1 && text[0] == '0' && text[1] != '.') text.remove_prefix(1);
  const bool zero = text.find_first_not_of("0.") == std::string_view::npos;
  return std::string(negative && !zero ? "-" : "").append(text);
}

}  // namespace strom::ingest::mysql

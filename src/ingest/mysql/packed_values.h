// The binary forms of decimals, dates and times, which row images and MySQL's JSON share. Pure.
#pragma once

#include <string>

#include "ingest/mysql/byte_reader.h"

namespace strom::ingest::mysql {

inline constexpr int kMaxSecondDigits = 6;

// A date, a time or both. The fields need not form a valid date.
struct CivilTime {
  bool negative = false;
  uint32_t year = 0, month = 0, day = 0;
  uint32_t hour = 0, minute = 0, second = 0, micros = 0;

  // These take the server's packed integers, whose low 24 bits are microseconds.
  static CivilTime unpack_time(int64_t packed);
  static CivilTime unpack_datetime(uint64_t packed);

  // These print as the server does, with `scale` digits after the point.
  std::string date_text() const;
  std::string time_text(int scale) const;
  std::string datetime_text(int scale) const { return date_text() + ' ' + time_text(scale); }
};

// Returns the size of a DECIMAL's values, or 0 if there is no such type.
size_t decimal_bytes(int precision, int scale);
// Returns the number as the server prints it.
Result<std::string> unpack_decimal(ByteView bytes, int precision, int scale);
// Removes leading zeros, and the sign of zero.
std::string canonical_decimal(std::string_view text);

}  // namespace strom::ingest::mysql

// The text of PostgreSQL's dates, times and intervals, for values.h, whose units apply. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "format/row/value.h"
#include "pgwire/session_zone.h"

namespace strom::pgwire {

struct Interval {
  int32_t months = 0;
  int32_t days = 0;
  int64_t micros = 0;

  static Interval of(const format::Value& value);
  format::Value value() const { return format::RowValue{{months, days, micros}}; }
};

// These two take any form that values.h lists. A timestamp beyond the range of int64_t is infinite.
int64_t timestamp_micros(const format::Value& value);
int64_t time_micros(const format::Value& value);

void append_date(std::string& out, int32_t days);
void append_time(std::string& out, int64_t micros);
// Appends "+05:30" for `seconds` east of Greenwich. Minutes that are zero are left out unless `minutes` is
// set.
void append_offset(std::string& out, int32_t seconds, bool minutes = false);
// `zone` is null for a timestamp without time zone. JSON has a T before the time, and minutes in the offset.
void append_timestamp(std::string& out, int64_t micros, const SessionZone* zone, bool json = false);
void append_interval(std::string& out, Interval interval, bool iso);

struct ZonedTime {
  int64_t micros = 0;
  int32_t offset = 0;  // in seconds east of Greenwich
};

// These accept ISO 8601, the order month/day/year and the names of months. What the type lacks is ignored,
// as the offset in "2024-01-31 +01" is for a date.
Result<int32_t> parse_date(std::string_view text);
Result<ZonedTime> parse_time(std::string_view text, const SessionZone& zone);
Result<int64_t> parse_timestamp(std::string_view text, const SessionZone* zone);
// Accepts "1 year 2 mons 03:04:05 ago", "1-2", "1h30m" and ISO 8601's "P1Y2MT3H".
Result<Interval> parse_interval(std::string_view text);

}  // namespace strom::pgwire

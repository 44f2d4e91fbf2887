// The output of datetime.h.
#include <cstdlib>
#include <iterator>

#include "pgwire/calendar.h"
#include "pgwire/datetime.h"
#include "pgwire/values.h"

namespace strom::pgwire {

namespace {

void append_two_digits(std::string& out, char separator, int64_t number) {
  const char text[] = {separator, static_cast<char>('0' + number / 10), static_cast<char>('0' + number % 10)};
  out.append(text, sizeof(text));
}

void append_fraction(std::string& out, int64_t micros) {
  if (micros == 0) return;
  fmt::format_to(std::back_inserter(out), ".{:06}", micros);
  while (out.back() == '0') out.pop_back();
}

// Returns whether the year is before Christ.
bool append_civil_date(std::string& out, int64_t days) {
  const CivilDate date = civil_date(days);
  fmt::format_to(std::back_inserter(out), "{:04}", date.year > 0 ? date.year : 1 - date.year);
  append_two_digits(out, '-', date.month);
  append_two_digits(out, '-', date.day);
  return date.year <= 0;
}

// The hours are not limited to a day. The sign of `micros` is ignored.
void append_clock(std::string& out, int64_t micros) {
  fmt::format_to(std::back_inserter(out), "{:02}", std::abs(micros / kHourMicros));
  append_two_digits(out, ':', std::abs(micros / kMinuteMicros % 60));
  append_two_digits(out, ':', std::abs(micros / kSecondMicros % 60));
  append_fraction(out, std::abs(micros % kSecondMicros));
}

void append_iso_interval(std::string& out, Interval interval) {
  const auto part = [&](int64_t count, char unit) {
    if (count != 0) out += fmt::format("{}{}", count, unit);
  };
  out += interval.months == 0 && interval.days == 0 && interval.micros == 0 ? "PT0S" : "P";
  part(interval.months / 12, 'Y');
  part(interval.months % 12, 'M');
  part(interval.days, 'D');
  if (interval.micros != 0) out += 'T';
  part(interval.micros / kHourMicros, 'H');
  part(interval.micros / kMinuteMicros % 60, 'M');
  const int64_t seconds = interval.micros % kMinuteMicros;
  if (seconds == 0) return;
  out += fmt::format("{}{}", seconds < 0 ? "-" : "", std::abs(seconds) / kSecondMicros);
  append_fraction(out, std::abs(seconds) % kSecondMicros);
  out += 'S';
}

}  // namespace

Interval Interval::of(const format::Value& value) {
  const auto& fields = value.get<format::RowValue>().fields;
  return {fields.at(0).get<int32_t>(), fields.at(1).get<int32_t>(), fields.at(2).get<int64_t>()};
}

int64_t timestamp_micros(const format::Value& value) {
  const auto* time = value.get_if<format::Timestamp>();
  if (time == nullptr) return value.get<int64_t>();
  if (time->millis >= kInfiniteTime / 1000) return kInfiniteTime;
  if (time->millis < -kInfiniteTime / 1000) return -kInfiniteTime;
  return time->millis * 1000 + time->nanos_of_milli / 1000;
}

int64_t time_micros(const format::Value& value) {
  const auto* millis = value.get_if<int32_t>();
  return millis != nullptr ? int64_t{*millis} * 1000 : value.get<int64_t>();
}

void append_date(std::string& out, int32_t days) {
  if (days >= kInfiniteDate || days <= -kInfiniteDate) {
    out += days < 0 ? "-infinity" : "infinity";
  } else if (append_civil_date(out, days)) {
    out += " BC";
  }
}

void append_time(std::string& out, int64_t micros) { append_clock(out, micros); }

void append_offset(std::string& out, int32_t seconds, bool minutes) {
  const int32_t size = std::abs(seconds);
  append_two_digits(out, seconds < 0 ? '-' : '+', size / 3600);
  if (minutes || size % 3600 != 0) append_two_digits(out, ':', size / 60 % 60);
  if (size % 60 != 0) append_two_digits(out, ':', size % 60);
}

void append_timestamp(std::string& out, int64_t micros, const SessionZone* zone, bool json) {
  if (micros >= kInfiniteTime || micros <= -kInfiniteTime) {
    out += micros < 0 ? "-infinity" : "infinity";
    return;
  }
  const int64_t utc = floor_divide(micros, kSecondMicros);
  const int32_t offset = zone != nullptr ? zone->offset_at(utc) : 0;
  const bool before_christ = append_civil_date(out, floor_divide(utc + offset, 86'400));
  out += json ? 'T' : ' ';
  append_clock(out, floor_modulo(utc + offset, 86'400) * kSecondMicros + floor_modulo(micros, kSecondMicros));
  if (zone != nullptr) append_offset(out, offset, json);
  if (before_christ) out += " BC";
}

void append_interval(std::string& out, Interval interval, bool iso) {
  if (iso) return append_iso_interval(out, interval);
  const size_t start = out.size();
  bool after_negative = false;
  const auto part = [&](int32_t count, std::string_view unit) {
    if (count == 0) return;
    out += fmt::format("{}{}{} {}{}", out.size() > start ? " " : "", after_negative && count > 0 ? "+" : "",
                       count, unit, count == 1 ? "" : "s");
    after_negative = count < 0;
  };
  part(interval.months / 12, "year");
  part(interval.months % 12, "mon");
  part(interval.days, "day");
  if (interval.micros == 0 && out.size() > start) return;
  if (out.size() > start) out += ' ';
  if (interval.micros < 0 || after_negative) out += interval.micros < 0 ? '-' : '+';
  append_clock(out, interval.micros);
}

}  // namespace strom::pgwire

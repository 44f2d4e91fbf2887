// The proleptic Gregorian calendar, over the whole range of PostgreSQL's dates. Pure; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace strom::pgwire {

inline constexpr int64_t kSecondMicros = 1'000'000;
inline constexpr int64_t kMinuteMicros = 60 * kSecondMicros;
inline constexpr int64_t kHourMicros = 60 * kMinuteMicros;
inline constexpr int64_t kDayMicros = 24 * kHourMicros;
// The binary formats count from 2000-01-01, which is this many days after 1970-01-01.
inline constexpr int32_t kEpochDays = 10'957;
inline constexpr int32_t kFirstDay = -2'440'588;  // 4714-11-24 BC
inline constexpr int32_t kLastDay = 2'145'042'905;
// This is 30 years before the end of PostgreSQL's range, since microseconds count from 1970 here.
inline constexpr int32_t kLastTimestampDay = 106'751'980;

inline constexpr std::array<std::string_view, 12> kMonthNames{
    "January", "February", "March",     "April",   "May",      "June",
    "July",    "August",   "September", "October", "November", "December"};
inline constexpr std::array<std::string_view, 7> kWeekdayNames{"Sunday",   "Monday", "Tuesday", "Wednesday",
                                                               "Thursday", "Friday", "Saturday"};

constexpr int64_t floor_divide(int64_t a, int64_t b) { return a / b - (a % b < 0 ? 1 : 0); }
constexpr int64_t floor_modulo(int64_t a, int64_t b) { return a % b + (a % b < 0 ? b : 0); }

// The year 0 is 1 BC.
struct CivilDate {
  int64_t year = 1970;
  int64_t month = 1;
  int64_t day = 1;

  friend bool operator==(const CivilDate&, const CivilDate&) = default;
};

// Both count days from 1970-01-01. Their years start in March, so that a leap day is the last one.
constexpr int64_t days_of(CivilDate date) {
  const int64_t year = date.year - (date.month <= 2 ? 1 : 0);
  const int64_t leap_days = floor_divide(year, 4) - floor_divide(year, 100) + floor_divide(year, 400);
  return year * 365 + leap_days + (153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 719'469;
}

constexpr CivilDate civil_date(int64_t days) {
  int64_t year = floor_divide((days + 719'468) * 400, 146'097) + 1;
  while (days_of({year, 3, 1}) > days) --year;
  const int64_t day = days - days_of({year, 3, 1});
  const int64_t month = (5 * day + 2) / 153;
  return {year + (month >= 10 ? 1 : 0), (month + 2) % 12 + 1, day - (153 * month + 2) / 5 + 1};
}

constexpr bool is_valid(CivilDate date) {
  return date.month >= 1 && date.month <= 12 && date.day >= 1 && civil_date(days_of(date)) == date;
}

}  // namespace strom::pgwire

#include "sql/corrections/interval_arithmetic.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "pgwire/calendar.h"

namespace strom::sql {

namespace {

using format::Int128;
using pgwire::kDayMicros;

std::optional<int64_t> shifted_time(int64_t time, Int128 micros) {
  if (time == INT64_MAX || time == -INT64_MAX) return time;
  const Int128 sum = time + micros;
  if (sum >= INT64_MAX || sum <= -INT64_MAX) return std::nullopt;
  return static_cast<int64_t>(sum);
}

std::optional<Interval> interval_of(Int128 months, Int128 days, Int128 micros) {
  if (months < INT32_MIN || months > INT32_MAX || days < INT32_MIN || days > INT32_MAX ||
      micros < INT64_MIN || micros > INT64_MAX)
    return std::nullopt;
  return Interval{static_cast<int32_t>(months), static_cast<int32_t>(days), static_cast<int64_t>(micros)};
}

double to_six_decimals(double value) { return std::rint(value * 1e6) / 1e6; }

}  // namespace

std::optional<int64_t> add_months(int64_t time, int64_t months) {
  const int64_t day = pgwire::floor_divide(time, kDayMicros);
  const pgwire::CivilDate from = pgwire::civil_date(day);
  const auto first_day = [](int64_t month) {
    return pgwire::days_of({pgwire::floor_divide(month, 12), pgwire::floor_modulo(month, 12) + 1, 1});
  };
  const int64_t month = (from.year * 12) + from.month - 1 + months;
  return add_days(time, std::min(first_day(month) + from.day, first_day(month + 1)) - 1 - day);
}

std::optional<int64_t> add_days(int64_t time, int64_t days) {
  return shifted_time(time, Int128{days} * kDayMicros);
}

std::optional<int64_t> add_micros(int64_t time, int64_t micros) { return shifted_time(time, micros); }

std::optional<Interval> negated(Interval interval) { return multiplied(interval, -1); }

std::optional<Interval> sum_of(Interval left, Interval right) {
  return interval_of(Int128{left.months} + right.months, Int128{left.days} + right.days,
                     Int128{left.micros} + right.micros);
}

std::optional<Interval> multiplied(Interval interval, int64_t factor) {
  return interval_of(Int128{interval.months} * factor, Int128{interval.days} * factor,
                     Int128{interval.micros} * factor);
}

std::optional<Interval> scaled(Interval interval, double factor, double divisor) {
  const double months = interval.months * factor / divisor;
  const double days = interval.days * factor / divisor;
  const double month_days = to_six_decimals((months - std::trunc(months)) * 30);
  double seconds = to_six_decimals((days - std::trunc(days) + month_days - std::trunc(month_days)) * 86'400);
  const double second_days = std::trunc(seconds / 86'400);
  seconds -= second_days * 86'400;
  const double micros =
      std::rint((static_cast<double>(interval.micros) * factor / divisor) + (seconds * 1e6));
  // This also refuses NaN.
  if (!(std::abs(months) + std::abs(days) + std::abs(micros) < 1e20)) return std::nullopt;
  return interval_of(static_cast<Int128>(months),
                     static_cast<Int128>(std::trunc(days) + std::trunc(month_days) + second_days),
                     static_cast<Int128>(micros));
}

}  // namespace strom::sql

// Arithmetic with intervals, as PostgreSQL defines it. Each function returns nothing on an overflow. Pure;
// any thread.
#pragma once

#include <cstdint>
#include <optional>

#include "pgwire/datetime.h"

namespace strom::sql {

using pgwire::Interval;

// These three take and return microseconds since 1970. INT64_MAX and its negation are infinite, and stay so.
// A day that the month lacks becomes its last one.
std::optional<int64_t> add_months(int64_t time, int64_t months);
std::optional<int64_t> add_days(int64_t time, int64_t days);
std::optional<int64_t> add_micros(int64_t time, int64_t micros);

std::optional<Interval> negated(Interval interval);
std::optional<Interval> sum_of(Interval left, Interval right);
std::optional<Interval> multiplied(Interval interval, int64_t factor);
// A fraction of a month becomes days, of which a month has 30, and a fraction of a day becomes time.
std::optional<Interval> scaled(Interval interval, double factor, double divisor);

}  // namespace strom::sql

// Checks the addition of months against the standard library's calendar.
#include "sql/corrections/interval_arithmetic.h"

#include <chrono>
#include <random>

#include <gtest/gtest.h>

#include "pgwire/calendar.h"
#include "sql/corrections/duckdb_corrections.h"

namespace strom::sql {
namespace {

TEST(IntervalArithmetic, MonthsKeepTheTimeAndClampTheDay) {
  using namespace std::chrono;
  std::mt19937_64 random(1);
  for (int i = 0; i < 20'000; ++i) {
    const auto first = static_cast<int64_t>(random() % 2'000'000) - 1'000'000;
    const auto time = static_cast<int64_t>(random() % pgwire::kDayMicros);
    const auto count = static_cast<int64_t>(random() % 2000) - 1000;
    year_month_day date = year_month_day(sys_days(days(first))) + months(count);
    if (!date.ok()) date = date.year() / date.month() / last;
    ASSERT_EQ(add_months((first * pgwire::kDayMicros) + time, count),
              (sys_days(date).time_since_epoch().count() * pgwire::kDayMicros) + time)
        << first << " + " << count;
  }
}

TEST(IntervalArithmetic, AnOverflowIsNoValue) {
  EXPECT_EQ(add_months(0, INT32_MAX), std::nullopt);
  EXPECT_EQ(add_micros(INT64_MAX - 1, 1), std::nullopt);
  EXPECT_EQ(add_months(-INT64_MAX, 5), -INT64_MAX);
  EXPECT_FALSE(negated({.months = INT32_MIN}));
  EXPECT_FALSE(scaled({.days = 1}, 1e300, 1));
}

TEST(IntervalArithmetic, EachConstantIntervalCountsOnce) {
  EXPECT_EQ(count_intervals("SELECT 'a day', '5', day FROM t -- interval"), 0u);
  for (const char* one : {"INTERVAL '1 day'", "'1 day'::interval", "CAST('1 day' AS INTERVAL)",
                          "INTERVAL 1 DAY", "to_months(1)", "time_bucket('1 month', t)"})
    EXPECT_EQ(count_intervals(one), 1u) << one;
}

}  // namespace
}  // namespace strom::sql

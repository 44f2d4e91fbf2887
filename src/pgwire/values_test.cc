// Checks the encoder against texts that PostgreSQL 15 writes, and that decoding reverses it for random
// values.
#include "pgwire/values.h"

#include <bit>
#include <cmath>
#include <random>

#include <gtest/gtest.h>

#include "pgwire/calendar.h"
#include "pgwire/datetime.h"
#include "pgwire/worker_request.h"

namespace strom::pgwire {
namespace {

using format::Value;

ValueStyle style_in(std::string_view zone) { return {.zone = *SessionZone::find(zone)}; }

std::string encoded(const Value& value, Oid type, bool binary = false, const ValueStyle& style = {}) {
  std::string out;
  encode(out, value, type, binary, style);
  return out;
}

// Returns the output for this input, or the SQLSTATE.
std::string echoed(std::string_view text, Oid type, std::string_view zone = "UTC") {
  const Result<Value> value = decode(text, type, false, style_in(zone));
  return value.ok() ? encoded(*value, type, false, style_in(zone)) : std::string(sqlstate_of(value.error()));
}

int64_t random_number(std::mt19937_64& random, int bits) {
  return static_cast<int64_t>(random()) >> (63 - random() % static_cast<uint64_t>(bits));
}

Value random_value(std::mt19937_64& random, Oid type) {
  const auto small = [&](int bits) { return static_cast<int32_t>(random_number(random, bits)); };
  const auto finite = [](auto number) { return std::isnan(number) ? decltype(number){0} : number; };
  std::string text;
  while (random() % 5 != 0) text += "\"\\{}, NUL\n"[random() % 10];
  if (type == oid::kInt8) return random_number(random, 64);
  if (type == oid::kFloat4) return finite(std::bit_cast<float>(static_cast<uint32_t>(random())));
  if (type == oid::kFloat8) return finite(std::bit_cast<double>(random()));
  if (type == oid::kNumeric)
    return format::to_text({random_number(random, 64), 38, static_cast<int>(random() % 30)});
  if (type == oid::kDate) return small(21);
  if (type == oid::kTime) return std::abs(random_number(random, 37));
  if (type == oid::kTimestamp || type == oid::kTimestamptz) return random_number(random, 58);
  if (type == oid::kInterval) return Interval{small(32), small(32), random_number(random, 63)}.value();
  return type == oid::kBytea ? Value(Buffer(text.begin(), text.end())) : Value(text);
}

TEST(ValuesTest, DecodingReversesEncodingForScalarsAndArrays) {
  std::mt19937_64 random(97);
  ValueStyle style = style_in("America/St_Johns");
  for (const Oid type : {oid::kInt8, oid::kFloat4, oid::kFloat8, oid::kNumeric, oid::kDate, oid::kTime,
                         oid::kTimestamp, oid::kTimestamptz, oid::kInterval, oid::kBytea, oid::kText}) {
    for (int round = 0; round < 500; ++round) {
      style.iso_intervals = round % 2 == 0;
      const Value scalar = random_value(random, type);
      const Value array = format::ArrayValue{{scalar, Value(), random_value(random, type)}};
      for (const bool binary : {false, true}) {
        for (const auto& [value, own] : {std::pair(scalar, type), std::pair(array, array_of(type))}) {
          const Result<Value> again = decode(encoded(value, own, binary, style), own, binary, style);
          ASSERT_TRUE(again.ok()) << again.error().message;
          ASSERT_EQ(*again, value) << encoded(value, own, false, style);
        }
      }
    }
  }
}

TEST(ValuesTest, CalendarCountsEveryDayOnce) {
  EXPECT_EQ(days_of({2000, 1, 1}), kEpochDays);
  EXPECT_EQ(days_of({-4713, 11, 24}), kFirstDay);
  EXPECT_EQ(days_of({5'874'897, 12, 31}), kLastDay);
  for (int64_t day = -900'000; day < 900'000; day += 37) ASSERT_EQ(days_of(civil_date(day)), day);
  EXPECT_FALSE(is_valid({1900, 2, 29}));
  EXPECT_TRUE(is_valid({0, 2, 29}));
}

TEST(ValuesTest, WritesFloatsWithPostgresDigits) {
  EXPECT_EQ(encoded(1e15, oid::kFloat8), "1e+15");
  EXPECT_EQ(encoded(1e14, oid::kFloat8), "100000000000000");
  EXPECT_EQ(encoded(1e23, oid::kFloat8), "9.999999999999999e+22");
  EXPECT_EQ(encoded(-0.0, oid::kFloat8), "-0");
  EXPECT_EQ(encoded(0.00001F, oid::kFloat4), "1e-05");
  EXPECT_EQ(encoded(0.1 + 0.2, oid::kFloat8, false, {.extra_float_digits = 0}), "0.3");
}

TEST(ValuesTest, AppliesDaylightSavingAndPosixZones) {
  EXPECT_EQ(echoed("2024-03-31 02:30", oid::kTimestamptz, "europe/berlin"), "2024-03-31 03:30:00+02");
  EXPECT_EQ(echoed("2024-10-27 02:30", oid::kTimestamptz, "Europe/Berlin"), "2024-10-27 02:30:00+01");
  EXPECT_EQ(echoed("99999-07-01 00:00Z", oid::kTimestamptz, "Europe/Berlin"), "99999-07-01 02:00:00+02");
  EXPECT_EQ(echoed("0044-03-15 12:00Z BC", oid::kTimestamptz, "Europe/Berlin"),
            "0044-03-15 12:53:28+00:53:28 BC");
  EXPECT_EQ(echoed("epoch", oid::kTimestamptz, "GMT-05:30"), "1970-01-01 05:30:00+05:30");
  EXPECT_EQ(echoed("epoch", oid::kTimestamptz, "-7"), "1969-12-31 17:00:00-07");
  EXPECT_EQ(SessionZone::find("5.5")->name(), "<+05:30>-05:30");
  EXPECT_EQ(SessionZone::find("<+05:30>-05:30")->icu_name(), "GMT+05:30");
  for (const char* name :
       {"", "<", "../zoneinfo/UTC", "Europe", "zone.tab", "CET-1CEST,M3.5.0,M10.5.0", "nan", "24"})
    EXPECT_EQ(SessionZone::find(name).code(), kInvalidSetting) << name;
}

TEST(ValuesTest, ReplacesWhatClientsCannotDecode) {
  EXPECT_EQ(encoded(std::string("a\0\xffé\xc3", 6), oid::kText, true), "a\ufffd\ufffdé\ufffd");
  EXPECT_EQ(encoded(format::Timestamp{-1, 999'999}, oid::kTimestamp), "1969-12-31 23:59:59.999999");
  EXPECT_EQ(encoded(format::Timestamp{INT64_MIN, 0}, oid::kTimestamptz), "-infinity");
}

TEST(ValuesTest, RefusesInvalidInputWithItsSqlstate) {
  EXPECT_EQ(echoed("1.5", oid::kInt4), "22P02");
  EXPECT_EQ(echoed("32768", oid::kInt2), "22003");
  EXPECT_EQ(echoed("1e99999", oid::kNumeric), "22003");
  EXPECT_EQ(echoed("2023-02-29", oid::kDate), "22008");
  EXPECT_EQ(echoed("2147483648 days", oid::kInterval), "22008");
  EXPECT_EQ(echoed("\xff", oid::kText), "22021");
  EXPECT_EQ(echoed("{1,}", array_of(oid::kInt4)), "22P02");
  EXPECT_EQ(echoed("1", 600), "0A000");
  const std::string array = encoded(format::ArrayValue{{Value("1.5")}}, array_of(oid::kNumeric), true);
  for (size_t size = 0; size < array.size(); ++size)
    EXPECT_EQ(decode(array.substr(0, size), array_of(oid::kNumeric), true, {}).code(), kInvalidBinary)
        << size;
}

TEST(ValuesTest, ColumnValuesAreExact) {
  using model::DataType;
  const auto key = [](std::string_view text, Oid type, const DataType& column) {
    return column_value(*decode(text, type, false, {}), type, column);
  };
  EXPECT_EQ(key("7.00", oid::kNumeric, DataType::tiny_int()), Value(int8_t{7}));
  EXPECT_EQ(key("7", oid::kInt8, DataType::decimal(5, 2)), Value(format::Decimal{700, 5, 2}));
  EXPECT_EQ(key("1969-12-31 23:59:59.9995", oid::kTimestamp, DataType::timestamp(6)),
            Value(format::Timestamp{-1, 500'000}));
  EXPECT_FALSE(key("7.5", oid::kNumeric, DataType::integer()));
  EXPECT_FALSE(key("128", oid::kInt4, DataType::tiny_int()));
  EXPECT_FALSE(key("7", oid::kText, DataType::integer()));
  EXPECT_FALSE(key("2024-01-01 00:00:00.5", oid::kTimestamp, DataType::timestamp(0)));
}

TEST(WorkerRequestTest, DecodesWhatItEncodesAndRefusesEveryTruncation) {
  const WorkerRequest request{.execute = true,
                              .sql = "SELECT $1",
                              .search_path = {"a", "b"},
                              .settings = {{"TimeZone", "UTC"}},
                              .process_id = -5,
                              .parameter_types = {0, 23},
                              .values = {std::nullopt, "7"},
                              .result_formats = {1},
                              .described_types = std::vector<Oid>{25}};
  const std::string bytes = request.encode();
  EXPECT_TRUE(*WorkerRequest::decode(bytes) == request);
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(WorkerRequest::decode(bytes.substr(0, size)).ok());
}

}  // namespace
}  // namespace strom::pgwire

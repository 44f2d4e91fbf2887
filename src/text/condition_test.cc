// Conditions as people write them choose the rows that SQL would choose; what can't be read is refused with
// its place.
#include "text/condition.h"

#include <gtest/gtest.h>

#include "text/value_text.h"

namespace strom::text {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;

const model::Schema kSchema = model::SchemaBuilder()
                                  .column("id", DataType::integer().not_null())
                                  .column("city", DataType::string())
                                  .column("day", DataType::date())
                                  .column("at", DataType::timestamp(3))
                                  .column("my price", DataType::decimal(8, 2))
                                  .column("tags", DataType::array(DataType::string()))
                                  .build()
                                  .value();

RowValue row(int32_t id, Value city, const char* day) {
  const auto parsed = [](const char* text, const DataType& type) { return parse_value(text, type).value(); };
  return {{Value(id), std::move(city), parsed(day, DataType::date()),
           parsed("2024-02-29 12:30:00", DataType::timestamp(3)), parsed("9.50", DataType::decimal(8, 2)),
           Value()}};
}

// The ids of the rows that match, or what was wrong.
std::string matching(std::string_view condition) {
  const auto predicate = parse_condition(condition, kSchema);
  if (!predicate.ok()) return predicate.error().message;
  std::string ids;
  for (const RowValue& one :
       {row(1, "Berlin", "2024-01-01"), row(2, "Bern", "2024-01-02"), row(3, Value(), "2024-01-03"),
        row(4, "it's 5% ü", "2024-01-04"), row(5, "", "1969-12-31")}) {
    if (predicate->matches(one)) ids += fmt::format("{}", one.fields[0].get<int32_t>());
  }
  return ids;
}

TEST(Condition, Comparisons) {
  EXPECT_EQ(matching("id = 2"), "2");
  EXPECT_EQ(matching("id<>2"), "1345");
  EXPECT_EQ(matching(" id != 2 "), "1345");
  EXPECT_EQ(matching("id < 3"), "12");
  EXPECT_EQ(matching("id <= 3"), "123");
  EXPECT_EQ(matching("id > -3"), "12345");
  EXPECT_EQ(matching("id >= '3'"), "345");
  EXPECT_EQ(matching("city = 'Bern'"), "2");
  EXPECT_EQ(matching("city = 'it''s 5% ü'"), "4");
  EXPECT_EQ(matching("city = ''"), "5");
  EXPECT_EQ(matching("day > 2024-01-02"), "34");
  EXPECT_EQ(matching("at = 2024-02-29T12:30 AND at < '2024-02-29 12:30:01'"), "12345");
  EXPECT_EQ(matching("`my price` = 9.5 AND \"my price\" < 9.51"), "12345");
}

TEST(Condition, NullsAndLists) {
  EXPECT_EQ(matching("city IS NULL"), "3");
  EXPECT_EQ(matching("city is not null"), "1245");
  EXPECT_EQ(matching("id IN (1, 3,7)"), "13");
  EXPECT_EQ(matching("id NOT IN (1, 3)"), "245");
  EXPECT_EQ(matching("city NOT IN ('Bern')"), "145") << "null is neither in nor out";
}

TEST(Condition, Ranges) {
  EXPECT_EQ(matching("id BETWEEN 2 AND 4"), "234");
  EXPECT_EQ(matching("id not between 2 and 4 AND id <> 1"), "5");
  EXPECT_EQ(matching("id BETWEEN 4 AND 2"), "");
  EXPECT_EQ(matching("day BETWEEN 2024-01-02 AND '2024-01-03' OR id = 5"), "235");
  EXPECT_EQ(matching("city NOT BETWEEN 'Berlin' AND 'Bern'"), "45") << "null is neither inside nor outside";
  EXPECT_EQ(matching("id BETWEEN 2 OR 4"), "at character 14: expected AND, found 'OR 4'");
}

// OR binds weaker than AND, AND weaker than NOT.
TEST(Condition, TreesOfConditions) {
  EXPECT_EQ(matching("id = 1 OR id = 2 AND id = 3"), "1");
  EXPECT_EQ(matching("(id = 1 OR id = 2) AND id <> 1"), "2");
  EXPECT_EQ(matching("NOT id = 1 AND id < 3"), "2");
  EXPECT_EQ(matching("NOT (id = 1 OR city IS NULL)"), "245");
  EXPECT_EQ(matching("not not id in(4)and((id>0))"), "4");
}

TEST(Condition, Patterns) {
  EXPECT_EQ(matching("city LIKE 'Ber%'"), "12");
  EXPECT_EQ(matching("city LIKE '%n'"), "12");
  EXPECT_EQ(matching("city LIKE '%er%'"), "12");
  EXPECT_EQ(matching("city LIKE 'Bern'"), "2");
  EXPECT_EQ(matching("city NOT LIKE 'Bern'"), "145");
  EXPECT_EQ(matching("city LIKE '%'"), "1245");
  EXPECT_EQ(matching(R"(city LIKE '%5\% %')"), "4");
  const std::string known = R"('text%', '%text' or '%text%', in which \% and \_ stand for % and _)";
  EXPECT_EQ(matching("city LIKE 'B%n'"), "at character 11: expected " + known + ", found ''B%n''");
  EXPECT_EQ(matching("city LIKE 'B_rn'"), "at character 11: expected " + known + ", found ''B_rn''");
  EXPECT_EQ(matching("city NOT LIKE 'B%'"), "at character 6: NOT can't be applied to LIKE with a %");
  EXPECT_EQ(matching("id LIKE '1%'"),
            "at character 9: LIKE requires a string, but column id is INT NOT NULL");
}

TEST(Condition, SaysWhatIsWrongWhere) {
  const std::string columns = "one of the columns id, city, day, at, my price, tags";
  EXPECT_EQ(matching(""), "at character 1: expected " + columns + ", found the end");
  EXPECT_EQ(matching("id = 1 AND town = 'x'"),
            "at character 12: expected " + columns + ", found 'town = 'x''");
  EXPECT_EQ(matching("id = 1 id = 2"), "at character 8: expected AND, OR or the end, found 'id = 2'");
  EXPECT_EQ(matching("(id = 1"), "at character 8: expected AND, OR or ')', found the end");
  EXPECT_EQ(matching("id"),
            "at character 3: expected =, <>, <, <=, >, >=, IN, BETWEEN, LIKE or IS, found the end");
  EXPECT_EQ(matching("id = "), "at character 6: expected a value, found the end");
  EXPECT_EQ(matching("id = x"), "at character 6: expected INT, found 'x'");
  EXPECT_EQ(matching("city = Bern"), "at character 8: expected a string in 'quotes', found 'Bern'");
  EXPECT_EQ(matching("city = 'ü' AND id = NULL"),
            "at character 21: expected a value; IS NULL finds nulls, found 'NULL'");
  EXPECT_EQ(matching("city = 'Bern"), "at character 8: unterminated quote");
  EXPECT_EQ(matching("id IN 1"), "at character 7: expected '(', found '1'");
  EXPECT_EQ(matching("id IS 1"), "at character 7: expected NULL or NOT NULL, found '1'");
  EXPECT_EQ(matching("tags IS NULL"), "at character 1: column tags can't be compared: it is ARRAY<STRING>");
  EXPECT_NE(matching(std::string(100'000, '(')).find("fewer nested parentheses"), std::string::npos);
}

}  // namespace
}  // namespace strom::text

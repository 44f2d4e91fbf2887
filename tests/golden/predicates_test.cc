// Filters of fetches as the Java client sends them: the server reads the condition that was written, and the
// C++ client sends it with the same bytes.
#include <gtest/gtest.h>

#include "client/predicate_message.h"
#include "rpc/codec.h"
#include "rpc/predicate_decoding.h"
#include "tests/golden/fixtures.h"

namespace strom::golden {
namespace {

using format::Comparison;
using format::Operator;
using format::Predicate;
using format::Value;

Predicate read(const Buffer& bytes, const model::Schema& schema) {
  const auto message = rpc::parse_message<proto::PbPredicate>(Slice::copy(bytes));
  return rpc::decode_predicate(message.value(), schema).value();
}

TEST(GoldenPredicate, Literals) {
  for (const Json& line : json_lines("predicate/literals.jsonl")) {
    const Table& source = table(line.at("table"));
    const size_t column = line.at("column");
    SCOPED_TRACE(source.schema.columns()[column].type.to_string());
    ASSERT_EQ(line.at("hex").size(), source.rows.size());
    for (size_t i = 0; i < source.rows.size(); ++i) {
      const Buffer bytes = bytes_of(line.at("hex")[i]);
      const Value& value = source.rows[i].fields[column];
      const auto condition = Predicate::compare(source.schema, column, Operator::kEqual, {value}).value();
      EXPECT_EQ(to_hex(client::encode_predicate(condition, source.schema).view()), to_hex(bytes));
      EXPECT_EQ(std::get<Comparison>(read(bytes, source.schema).node).literals, std::vector<Value>{value});
    }
  }
}

TEST(GoldenPredicate, Operators) {
  const model::Schema& schema = table("pair").schema;
  const auto lines = json_lines("predicate/operators.jsonl");
  constexpr size_t kOperators = 13;
  ASSERT_EQ(lines.size(), kOperators + 2);
  std::vector<Predicate> all;
  for (size_t i = 0; i < kOperators; ++i) {
    const auto op = static_cast<Operator>(i);
    std::vector<Value> literals = {Value("x")};
    if (op == Operator::kIsNull || op == Operator::kIsNotNull) literals.clear();
    if (op == Operator::kIn || op == Operator::kNotIn) literals.emplace_back();
    all.push_back(Predicate::compare(schema, 1, op, literals).value());
    const auto found = read(bytes_of(lines[i].at("hex")), schema);
    EXPECT_EQ(std::get<Comparison>(found.node).op, op);
    EXPECT_EQ(std::get<Comparison>(found.node).literals, literals);
  }
  all.push_back(Predicate::all_of({all.begin(), all.begin() + kOperators}));
  all.push_back(Predicate::any_of({all.begin(), all.begin() + kOperators}));
  for (size_t i = 0; i < lines.size(); ++i) {
    const Buffer bytes = bytes_of(lines[i].at("hex"));
    EXPECT_EQ(to_hex(client::encode_predicate(all[i], schema).view()), to_hex(bytes));
    EXPECT_EQ(to_hex(client::encode_predicate(read(bytes, schema), schema).view()), to_hex(bytes));
  }
}

}  // namespace
}  // namespace strom::golden

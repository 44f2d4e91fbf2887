// Predicates as clients send them.
#include <gtest/gtest.h>

#include "rpc/codec.h"
#include "rpc/predicate_decoding.h"

namespace strom::server {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;
using proto::PbLiteralValue;
using proto::PbPredicate;

constexpr int32_t kEqual = 0;
constexpr int32_t kGreater = 4;

struct TypeCase {
  int32_t number;  // in PbLiteralValue.literal_type
  DataType type;
  Value value;
  void (*set)(PbLiteralValue&);
};

// A column of each type, in the order of their numbers, and how a client writes the value.
std::vector<TypeCase> type_cases() {
  const format::Timestamp time{-1500, 7};
  auto set_time = [](PbLiteralValue& to) {
    to.set_timestamp_millis_value(-1500);
    to.set_timestamp_nano_of_millis_value(7);
  };
  auto set_text = [](PbLiteralValue& to) { to.set_string_value("é"); };
  auto set_bytes = [](PbLiteralValue& to) { to.set_binary_value(std::string("\0\xff", 2)); };
  return {
      {0, DataType::boolean(), true, [](PbLiteralValue& to) { to.set_boolean_value(true); }},
      {1, DataType::tiny_int(), int8_t{-128}, [](PbLiteralValue& to) { to.set_int_value(-128); }},
      {2, DataType::small_int(), int16_t{-300}, [](PbLiteralValue& to) { to.set_int_value(-300); }},
      {3, DataType::integer(), 70000, [](PbLiteralValue& to) { to.set_int_value(70000); }},
      {4, DataType::big_int(), int64_t{1} << 40, [](PbLiteralValue& to) { to.set_bigint_value(1LL << 40); }},
      {5, DataType::float32(), 1.5F, [](PbLiteralValue& to) { to.set_float_value(1.5F); }},
      {6, DataType::float64(), -2.25, [](PbLiteralValue& to) { to.set_double_value(-2.25); }},
      {7, DataType::character(3), "é", set_text},
      {8, DataType::string(), "é", set_text},
      {9, DataType::decimal(5, 2), format::Decimal{-1234, 5, 2},
       [](PbLiteralValue& to) { to.set_decimal_value(-1234); }},
      {9, DataType::decimal(38, 2), format::Decimal{-2, 38, 2},
       [](PbLiteralValue& to) { to.set_decimal_bytes("\xfe"); }},
      {10, DataType::date(), -719162, [](PbLiteralValue& to) { to.set_bigint_value(-719162); }},
      {11, DataType::time(3), 86399999, [](PbLiteralValue& to) { to.set_int_value(86399999); }},
      {12, DataType::timestamp(9), time, set_time},
      {13, DataType::timestamp_ltz(9), time, set_time},
      {14, DataType::binary(2), from_hex("00ff"), set_bytes},
      {15, DataType::bytes(), from_hex("00ff"), set_bytes},
  };
}

PbPredicate leaf(int32_t function, int32_t field, const PbLiteralValue& literal) {
  PbPredicate message;
  message.set_type(0);
  message.mutable_leaf()->set_function(function);
  message.mutable_leaf()->set_field_id(field);
  *message.mutable_leaf()->add_literals() = literal;
  return message;
}

PbLiteralValue number(int32_t value) {
  PbLiteralValue literal;
  literal.set_literal_type(3);
  literal.set_is_null(false);
  literal.set_int_value(value);
  return literal;
}

model::Schema two_numbers() {
  return model::SchemaBuilder()
      .column("a", DataType::integer())
      .column("b", DataType::integer())
      .build()
      .value();
}

// Literals of all types arrive as the values that rows have.
TEST(ConvertPredicate, LiteralsOfEveryType) {
  for (const TypeCase& one : type_cases()) {
    SCOPED_TRACE(one.type.to_string());
    const model::Schema schema = model::SchemaBuilder().column("c", one.type).build().value();
    PbLiteralValue literal;
    literal.set_literal_type(one.number);
    literal.set_is_null(false);
    one.set(literal);
    auto made = rpc::decode_predicate(leaf(kEqual, 0, literal), schema);
    ASSERT_TRUE(made.ok()) << made.error().message;
    const auto& test = std::get<format::Comparison>(made->node);
    EXPECT_EQ(test.literals, std::vector<Value>{one.value});
    EXPECT_TRUE(made->matches({{one.value}}));

    literal.set_literal_type(one.number == 3 ? 4 : 3);
    EXPECT_EQ(rpc::decode_predicate(leaf(kEqual, 0, literal), schema).code(), ErrorCode::kUnknownServerError);
    PbLiteralValue null;
    null.set_literal_type(one.number);
    null.set_is_null(true);
    EXPECT_FALSE(rpc::decode_predicate(leaf(kEqual, 0, null), schema)->matches({{one.value}}));
  }
}

// Trees of AND and OR, with columns by their ids.
TEST(ConvertPredicate, Trees) {
  PbPredicate either;
  either.set_type(1);
  either.mutable_compound()->set_function(1);
  *either.mutable_compound()->add_children() = leaf(kEqual, 0, number(1));
  *either.mutable_compound()->add_children() = leaf(kGreater, 1, number(5));
  PbPredicate both = either;
  both.mutable_compound()->set_function(0);
  auto matches = [](const PbPredicate& message, int32_t a, int32_t b) {
    return rpc::decode_predicate(message, two_numbers())->matches({{Value(a), Value(b)}});
  };
  EXPECT_TRUE(matches(either, 1, 0));
  EXPECT_TRUE(matches(either, 0, 6));
  EXPECT_FALSE(matches(either, 0, 5));
  EXPECT_TRUE(matches(both, 1, 6));
  EXPECT_FALSE(matches(both, 1, 5));
}

// What is unknown or lacks a part is refused.
TEST(ConvertPredicate, RefusesWhatItDoesNotKnow) {
  constexpr ErrorCode kWrong = ErrorCode::kUnknownServerError;
  auto code = [](const PbPredicate& message) { return rpc::decode_predicate(message, two_numbers()).code(); };
  EXPECT_EQ(code(leaf(kEqual, 1, number(1))), ErrorCode::kNone);
  EXPECT_EQ(code(leaf(kEqual, 2, number(1))), kWrong) << "column";
  EXPECT_EQ(code(leaf(13, 0, number(1))), kWrong) << "function";
  EXPECT_EQ(code(leaf(-1, 0, number(1))), kWrong) << "function";
  PbLiteralValue unknown = number(1);
  unknown.set_literal_type(16);
  EXPECT_EQ(code(leaf(kEqual, 0, unknown)), kWrong) << "literal type";
  PbPredicate message = leaf(kEqual, 0, number(1));
  message.set_type(1);
  EXPECT_EQ(code(message), kWrong) << "no compound";
  message.mutable_compound()->set_function(2);
  EXPECT_EQ(code(message), kWrong) << "compound function";
  message.set_type(2);
  EXPECT_EQ(code(message), kWrong) << "type";
  message = leaf(kEqual, 0, number(1));
  message.clear_leaf();
  EXPECT_EQ(code(message), kWrong) << "no leaf";
}

// A tree of hundreds of levels is not read: it could end the process.
TEST(ConvertPredicate, DepthIsBounded) {
  auto nested = [](int levels) {
    PbPredicate message = leaf(kEqual, 0, number(1));
    for (int i = 0; i < levels; ++i) {
      PbPredicate outer;
      outer.set_type(1);
      outer.mutable_compound()->set_function(0);
      outer.mutable_compound()->add_children()->Swap(&message);
      message.Swap(&outer);
    }
    return rpc::parse_message<PbPredicate>(rpc::serialize_message(message)).code();
  };
  EXPECT_EQ(nested(45), ErrorCode::kNone);
  EXPECT_EQ(nested(500), ErrorCode::kUnknownServerError);
}

}  // namespace
}  // namespace strom::server

// Each case is a change of a schema, and the strictest level that allows it.
// tests/process/kafka/test_registry_rules.py compares random schemas with other implementations.
#include <gtest/gtest.h>

#include "registry/schema_check.h"

namespace strom::registry {
namespace {

struct Evolution {
  std::string before;
  std::string after;
  std::string level;
};

// `frame` has a % in place of the part that changes.
void expect_levels(SchemaType type, const std::string& frame, const std::vector<Evolution>& cases) {
  for (const Evolution& change : cases) {
    SCOPED_TRACE(change.before + " -> " + change.after);
    const SchemaText before{type, std::string(frame).replace(frame.find('%'), 1, change.before)};
    const SchemaText after{type, std::string(frame).replace(frame.find('%'), 1, change.after)};
    for (const SchemaText& one : {before, after})
      EXPECT_EQ(find_conflict(Reading<SchemaText>{one, one}).value_or(""), "");
    const bool backward = !find_conflict(Reading<SchemaText>{after, before});
    const bool forward = !find_conflict(Reading<SchemaText>{before, after});
    EXPECT_EQ(backward ? (forward ? "FULL" : "BACKWARD") : (forward ? "FORWARD" : "NONE"), change.level);
  }
}

TEST(Compatibility, AvroTypes) {
  const std::string two = R"({"type":"enum","name":"E","symbols":["A","B"]})";
  const std::string fixed = R"({"type":"fixed","name":"F","size":1})";
  expect_levels(SchemaType::kAvro, R"({"type": "array", "items": %})",
                {{R"("int")", R"("double")", "BACKWARD"},
                 {R"("string")", R"("bytes")", "FULL"},
                 {R"("boolean")", R"("int")", "NONE"},
                 {R"("int")", R"(["null", "long"])", "BACKWARD"},
                 {two, R"({"type":"enum","name":"E","symbols":["A"]})", "FORWARD"},
                 {two, R"({"type":"enum","name":"x.E","symbols":["A"],"default":"A"})", "FULL"},
                 {fixed, R"({"type":"fixed","name":"F","size":2})", "NONE"},
                 {fixed, R"({"type":"fixed","name":"G","size":1,"aliases":["F"]})", "BACKWARD"}});
}

TEST(Compatibility, AvroFields) {
  expect_levels(
      SchemaType::kAvro, R"({"type": "record", "name": "R", "fields": [%]})",
      {{"", R"({"name":"a","type":"int"})", "FORWARD"},
       {"", R"({"name":"a","type":["null","R"],"default":null})", "FULL"},
       {R"({"name":"a","type":"int"})", R"({"name":"b","type":"int","aliases":["a"]})", "BACKWARD"}});
}

TEST(Compatibility, Protobuf) {
  expect_levels(SchemaType::kProtobuf, R"(syntax = "proto3"; message M { % } message N {})",
                {{"int32 a = 1;", "uint64 renamed = 1; M next = 2;", "FULL"},
                 {"int32 a = 1;", "sint32 a = 1;", "NONE"},
                 {"int32 a = 1;", "repeated int32 a = 1;", "BACKWARD"},
                 {"optional int32 a = 1;", "repeated int32 a = 1;", "NONE"},
                 {"oneof o { N a = 1; N b = 2; }", "oneof renamed { N a = 1; }", "FORWARD"},
                 {"oneof o { N a = 1; N b = 2; }", "", "FULL"},
                 {"string a = 1;", "repeated bytes a = 1;", "FULL"},
                 {"optional int32 a = 1;", "", "FULL"},
                 {"M a = 1;", "N a = 1;", "NONE"},
                 {"", "message Inner {}", "BACKWARD"},
                 {"map<string, int32> a = 1;", "map<string, int64> b = 1;", "FULL"},
                 {"map<string, int32> a = 1;", "map<string, N> a = 1;", "NONE"},
                 {"N a = 1;", "oneof o { N a = 1; N b = 2; }", "FULL"},
                 {"N a = 1; N b = 2;", "oneof o { N a = 1; N b = 2; }", "FORWARD"},
                 {"oneof o { N a = 1; }", "oneof o { N a = 1; N b = 2; }", "BACKWARD"}});
  expect_levels(SchemaType::kProtobuf, "message M { % }",
                {{"", "required int32 a = 1;", "NONE"},
                 {"required int32 a = 1;", "optional int32 a = 1;", "NONE"},
                 {"required string a = 1;", "optional string a = 1;", "BACKWARD"}});
}

TEST(Compatibility, JsonValues) {
  expect_levels(SchemaType::kJson, "{%}",
                {{R"("type":"integer")", R"("type":"number","title":"x")", "BACKWARD"},
                 {R"("type":["null","string"])", R"("oneOf":[{"type":"string"},{"type":"null"}])", "FULL"},
                 {R"("const":"a")", R"("type":"string","enum":["a","b"])", "BACKWARD"},
                 {R"("maximum":5)", R"("exclusiveMaximum":5)", "FORWARD"},
                 {R"("minimum":5,"exclusiveMinimum":true)", R"("exclusiveMinimum":5)", "FULL"},
                 {R"("multipleOf":0.3)", R"("multipleOf":0.1)", "BACKWARD"},
                 {R"("pattern":"a")", R"("pattern":"b")", "NONE"},
                 {R"("maxLength":1)", R"("$ref":"#/$defs/a","$defs":{"a":{"maxLength":1}})", "FULL"},
                 {R"("items":{"$ref":"#"})", R"("items":{"$ref":"#"},"uniqueItems":true)", "FORWARD"},
                 {"", R"("properties":{"a":{"type":"string"}})", "FORWARD"}});
}

TEST(Compatibility, ClosedJsonObjects) {
  expect_levels(SchemaType::kJson, R"({"type": "object", "additionalProperties": false, "properties": %})",
                {{"{}", R"({"a":{"type":"string"}})", "BACKWARD"},
                 {"{}", R"({"a":{}},"required":["a"])", "NONE"},
                 {"{}", R"({"a":{"default":1}},"required":["a"])", "BACKWARD"},
                 {"{}", R"({},"patternProperties":{"^x":{"type":"string"}})", "BACKWARD"}});
}

TEST(Compatibility, UnevaluatedPropertiesAndItems) {
  const std::string one = R"("properties":{"a":{"type":"string"}})";
  const std::string two = R"("properties":{"a":{"type":"string"},"b":{"type":"string"}})";
  expect_levels(SchemaType::kJson, R"({"unevaluatedProperties": false, %})",
                {{one, two, "BACKWARD"},
                 {one, one + R"(,"patternProperties":{"^x":{}})", "BACKWARD"},
                 {R"("allOf":[{)" + one + "}]",
                  R"("properties":{"c":{"type":"null"}},"allOf":[{)" + one + "}]", "BACKWARD"},
                 {R"("anyOf":[{)" + two + "}]", R"("anyOf":[{)" + one + "}]", "NONE"}});
  expect_levels(SchemaType::kJson, R"({"unevaluatedItems": {"type": "string"}, "prefixItems": [%]})",
                {{"{}", R"({},{"type":"string"})", "FULL"}, {"{}", R"({},{"type":"number"})", "NONE"}});
}

TEST(Compatibility, JsonKeywordsThatMayBeRelaxed) {
  expect_levels(SchemaType::kJson, "{%}",
                {{R"("dependencies":{"a":["b","c"],"d":["a"]})", R"("dependencies":{"a":["b"]})", "BACKWARD"},
                 {R"("contains":{"const":1},"minContains":2)", R"("contains":{"const":1})", "BACKWARD"},
                 {R"("not":{"type":"number"})", R"("not":{"type":"integer"})", "BACKWARD"},
                 {R"("propertyNames":{"maxLength":1})", R"("propertyNames":{"maxLength":2})", "BACKWARD"},
                 {R"("if":{"minimum":0},"then":{"maximum":1})", R"("if":{"minimum":0},"then":{"maximum":2})",
                  "BACKWARD"}});
  expect_levels(
      SchemaType::kJson,
      R"({"patternProperties": {"^s_": {"type": "string"}, "^i_": {"type": "integer"}}, "properties": %})",
      {{"{}", R"({"i_1":{"type":"number"}})", "FULL"}, {"{}", R"({"i_1":{"minimum":0}})", "FORWARD"}});
}

TEST(Compatibility, SeesChangesInReferences) {
  const auto conflicts = [](SchemaType type, const char* text, const char* before, const char* after) {
    const SchemaText writer{type, text, {{"a", before}}};
    EXPECT_FALSE(find_conflict(Reading<SchemaText>{writer, writer}));
    return find_conflict(Reading<SchemaText>{{type, text, {{"a", after}}}, writer}).has_value();
  };
  EXPECT_TRUE(conflicts(SchemaType::kJson, R"({"$ref": "a"})", "{}", R"({"type": "null"})"));
  EXPECT_TRUE(conflicts(SchemaType::kProtobuf, R"(import "a"; message M { optional A a = 1; })",
                        "message A { optional bool b = 1; }", "message A { optional float b = 1; }"));
}

TEST(Compatibility, ALongChainOfJsonDefinitionsEndsWithAReason) {
  std::string text = R"({"$ref": "#/0")";
  for (int i = 0; i < 1000; ++i)
    text += fmt::format(R"(, "{}": {{"items": {{"$ref": "#/{}"}}}})", i, (i + 1) % 1000);
  const SchemaText schema{SchemaType::kJson, text + "}"};
  EXPECT_EQ(find_conflict(Reading<SchemaText>{schema, schema}), kTooComplex);
}

}  // namespace
}  // namespace strom::registry

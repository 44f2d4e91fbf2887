// The parsers accept what producers register, and refuse invalid or excessive input with a reason.
#include <random>

#include <gmock/gmock.h>

#include "auth/crypto.h"
#include "registry/avro_text.h"
#include "registry/protobuf_file.h"
#include "registry/schema_check.h"
#include "registry/schema_forms.h"

namespace strom::registry {
namespace {

using avro::AvroLogical;
using ::testing::HasSubstr;
using enum SchemaType;

constexpr const char* kOrderAvro = R"({"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2,
                             "connect.name": "Decimal", "connect.parameters": {"scale": "2"}}},
  {"name": "tiny", "type": {"type": "fixed", "name": "F", "size": 1, "logicalType": "decimal",
                            "precision": 3}},
  {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
  {"name": "next", "type": ["null", "Order"], "default": null}]})";
constexpr const char* kOrderProto = R"(syntax = "proto3"; package shop;
  import "google/protobuf/timestamp.proto"; import "confluent/type/decimal.proto";
  message Order {
    confluent.type.Decimal price = 1 [(confluent.field_meta) = {params: [{key: "scale", value: "2"}]}];
    map<string, int32> tags = 2;
    message Line { optional string note = 1 [debug_redact = true]; }
    oneof when { google.protobuf.Timestamp at = 3; bool never = 4; }
  })";
constexpr const char* kOrderJson = R"({"type": "object", "required": ["id"], "additionalProperties": false,
  "properties": {"id": {"type": "integer", "minimum": 0, "multipleOf": 2}, "next": {"$ref": "#/$defs/a%20b"}},
  "$defs": {"a b": {"oneOf": [{"enum": [1, "x"]}, {"items": [{"$ref": "#"}], "not": {"maxItems": 0}}]}}})";

std::string repeated(std::string_view text, int count) {
  std::string result;
  for (int i = 0; i < count; ++i) result += text;
  return result;
}

std::string refusal(const SchemaText& schema) {
  const auto forms = schema_forms(schema);
  return forms.ok() ? "accepted" : forms.error().message;
}

TEST(AvroSchema, KeepsNamesLogicalTypesAndProperties) {
  const AvroSchema schema = parse_avro_schema({kAvro, kOrderAvro}).value();
  const std::vector<AvroField>& fields = schema.root().fields;
  const AvroType& price = schema[fields[0].type];
  EXPECT_EQ(std::tuple(price.logical, price.precision, price.scale), std::tuple(AvroLogical::kDecimal, 9, 2));
  EXPECT_EQ(price.connect_name + price.connect_parameters.at("scale"), "Decimal2");
  EXPECT_EQ(schema[fields[1].type].name, "shop.F");
  EXPECT_EQ(schema[fields[1].type].logical, AvroLogical::kNone);  // Three digits do not fit into a byte.
  EXPECT_EQ(schema[fields[2].type].logical, AvroLogical::kTimestampMicros);
  EXPECT_EQ(schema[fields[3].type].children[1], schema.root_index);
  EXPECT_EQ(json::print(fields[3].default_value.value()), "null");
  EXPECT_EQ(parse_avro_schema({kAvro, R"("shop.F")", {{"a", kOrderAvro}, {"b", kOrderAvro}}})->root().size,
            1U);
}

std::string random_record(std::mt19937& random, uint32_t& count) {
  std::string text = fmt::format(R"({{"type": "record", "name": "R{}", "fields": [)", count++);
  for (size_t i = random() % 4; i > 0; --i) {
    const bool defines = count < 12 && random() % 3 != 0;
    const std::string type =
        defines ? random_record(random, count) : fmt::format(R"("R{}")", random() % count);
    text += fmt::format(R"({{"name": "f{}", "type": {}}}{})", i, type, i > 1 ? "," : "");
  }
  return text + "]}";
}

void add_reachable(const AvroSchema& schema, AvroTypeIndex from, std::set<AvroTypeIndex>& reached) {
  for (const AvroField& field : schema[from].fields) {
    if (reached.insert(field.type).second) add_reachable(schema, field.type, reached);
  }
}

TEST(AvroSchema, MarksExactlyTheRecordsThatReachThemselves) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    uint32_t count = 0;
    const AvroSchema schema = parse_avro_schema({kAvro, random_record(random, count)}).value();
    for (AvroTypeIndex index = 0; index < count; ++index) {
      std::set<AvroTypeIndex> reached;
      add_reachable(schema, index, reached);
      ASSERT_EQ(schema[index].recursive, reached.contains(index)) << "seed " << seed;
    }
  }
}

TEST(ProtobufSchema, HasTheSameMessagesAndOptionsInEveryForm) {
  const ProtobufSchema first = ProtobufSchema::parse({kProtobuf, kOrderProto}).value();
  for (const std::string& text : {std::string(kOrderProto), first.to_text(), first.to_base64()}) {
    const ProtobufSchema schema = ProtobufSchema::parse({kProtobuf, text}).value();
    EXPECT_EQ(protobuf_field_parameters(*schema.message({}).value()->field(0))["scale"], "2");
    EXPECT_EQ(schema.message(std::array{0, 0}).value()->full_name(), "shop.Order.Line");
    EXPECT_FALSE(schema.message(std::array{0, 2}).ok());
    EXPECT_FALSE(schema.message(std::array{-1}).ok());
    EXPECT_EQ(schema_forms({kProtobuf, text})->normal, first.to_text());
  }
}

TEST(ProtobufSchema, TheTextOfADescriptorKeepsIndexesAfterAMap) {
  auto file = read_proto_file(ProtobufSchema::parse({kProtobuf, kOrderProto})->to_base64()).value();
  file.mutable_message_type(0)->mutable_nested_type()->SwapElements(0, 1);  // protoc's order
  const SchemaForms forms = schema_forms({kProtobuf, auth::to_base64(file.SerializeAsString())}).value();
  for (const std::string& text : {forms.text, forms.serialized}) {
    const ProtobufSchema schema = ProtobufSchema::parse({kProtobuf, text}).value();
    EXPECT_EQ(schema.message(std::array{0, 1}).value()->name(), "Line");
    EXPECT_TRUE(schema.message({}).value()->field(1)->is_map());
  }
}

TEST(SchemaForms, RefusesInvalidSchemas) {
  const std::vector<std::pair<SchemaText, std::string>> cases = {
      {{kAvro, "{"}, "invalid JSON"},
      {{kAvro, R"("Missing")"}, "unknown type Missing"},
      {{kAvro, R"(["int", {"type": "int"}])"}, "duplicate int"},
      {{kAvro, R"({"type": "fixed", "name": "F", "size": -1})"}, "'size'"},
      {{kAvro, R"({"type": "enum", "name": "E", "symbols": ["a-b"]})"}, "invalid name 'a-b'"},
      {{kAvro, repeated(R"({"type":"map","values":)", 101) + "\"int\"" + repeated("}", 101)}, "100 levels"},
      {{kProtobuf, "message {"}, "line 1, column 9"},
      {{kProtobuf, "AAAA"}, "base64"},
      {{kProtobuf, R"(edition = "2023";)"}, "editions"},
      {{kProtobuf, R"(import "a"; message M { optional A a = 1; })"}, "import a: not found"},
      {{kProtobuf, "message M { optional bool a = 1 [(x) = 1]; optional bool a = 2; }"}, "already defined"},
      {{kProtobuf, R"(import "a";)", {{"a", R"(import "a";)"}}}, "cycle"},
      {{kProtobuf, repeated("message M {", 20'000)}, "100 levels"},
      {{kProtobuf, "message " + repeated("M", 2000) + " {}"}, "1024 bytes"},
      {{kJson, R"({"type": "text"})"}, "for 'type'"},
      {{kJson, R"({"properties": {"a": 1}})"}, "expected a schema"},
      {{kJson, R"({"$ref": "other.json"})"}, "'other.json' not found"},
      {{kJson, R"({"$ref": "#/x", "x": {"minimum": "1"}})"}, "for 'minimum'"}};
  for (const auto& [schema, reason] : cases) EXPECT_THAT(refusal(schema), HasSubstr(reason));
}

TEST(SchemaForms, NoOptionMakesAProtobufSchemaInvalidAndEachMakesItDistinct) {
  std::set<std::string> seen;
  for (const char* body :
       {"string a = 1;", R"(option (owner) = "x"; string a = 1;)", R"(option (owner) = "y"; string a = 1;)",
        "string a = 1 [(a.b).c = {d: [1, 2]}, deprecated = true];", "string a = 1 [(a) = [1, 2]];",
        "string a = 1 [packed = true];", "string a = 1 [(confluent.field_meta) = {unknown: 1}];",
        "string a = 1; } extend google.protobuf.FieldOptions { string owner = 50000;",
        "string a = 1; enum E { option allow_alias = true; A = 0; }"}) {
    const SchemaText schema{kProtobuf, fmt::format(R"(syntax = "proto3"; message M {{ {} }})", body)};
    ASSERT_EQ(refusal(schema), "accepted") << body;
    EXPECT_EQ(schema_forms(schema)->text, schema.text);
    EXPECT_TRUE(seen.insert(schema_forms(schema)->normal).second) << body;
  }
}

TEST(SchemaForms, KeepsProtobufNamesThatOnlyLookAlike) {
  const SchemaText schema{kProtobuf, R"(syntax = "proto3"; import "options.proto";
    message M { string id = 1; string _id = 2; } enum A { NONE = 0; } enum B { NONE = 0; })"};
  const SchemaForms forms = schema_forms(schema).value();
  const pb::FileDescriptorProto file = read_proto_file(forms.serialized).value();
  EXPECT_EQ(file.message_type(0).field(1).name(), "_id");
  EXPECT_EQ(file.enum_type(1).value(0).name(), "NONE");
  EXPECT_THAT(schema_forms({kProtobuf, forms.serialized})->text, HasSubstr("string _id = 2;"));
}

TEST(SchemaForms, NormalizingSortsAllButMessages) {
  const auto normal = [](const std::string& text) {
    return normalized_forms({kProtobuf, R"(syntax = "proto3"; )" + text})->normal;
  };
  const std::string any = R"(import "google/protobuf/any.proto";)";
  const std::string empty = R"(import "google/protobuf/empty.proto";)";
  EXPECT_EQ(normal(any + empty + R"(message M { oneof x { bool a = 1; bool b = 5; } optional bool c = 2;
                                    oneof y { bool d = 3; } enum E { Z = 0; A = 1; B = -1; } })"),
            normal(empty + any + R"(message M { oneof y { bool d = 3; } oneof x { bool b = 5; bool a = 1; }
                                    optional bool c = 2; enum E { Z = 0; B = -1; A = 1; } })"));
  EXPECT_NE(normal("message A {} message B {}"), normal("message B {} message A {}"));
}

TEST(AvroText, DefinesEachReferencedTypeAtItsFirstUse) {
  const SchemaText schema{
      kAvro,
      R"({"type":"record","name":"a.R","fields":[{"name":"x","type":"E"},{"name":"y","type":["E"]}]})",
      {{"E", R"({"type":"enum","name":"E","symbols":["A"]})"}}};
  EXPECT_EQ(avro_text(schema, AvroReferences::kInlined).value(),
            R"({"type":"record","name":"R","namespace":"a","fields":[{"name":"x","type":{"type":"enum",)"
            R"("name":"E","namespace":"","symbols":["A"]}},{"name":"y","type":["E"]}]})");
}

TEST(SchemaForms, IgnoresSpellingOnly) {
  const auto normal = [](const char* text) { return schema_forms({kAvro, text})->normal; };
  const std::string plain =
      normal(R"({"type":"record","name":"a.R","fields":[{"name":"f","type":["int","a.R"]}]})");
  EXPECT_EQ(plain, normal(R"({"namespace": "a", "name": "R", "type": "record",
                              "fields": [{"type": [{"type": "int"}, "R"], "name": "f"}]})"));
  EXPECT_NE(plain, normal(R"({"type":"record","name":"a.R","fields":[{"name":"f","type":["a.R","int"]}]})"));
  EXPECT_EQ(schema_forms({kJson, R"({ "z": "a \" \\", "a": 1.10 })"})->text, R"({"z":"a \" \\","a":1.10})");
}

TEST(SchemaForms, WhatSurvivesAMutationIsStoredUnchangedAndReadsItself) {
  const std::vector<SchemaText> samples = {
      {kAvro, kOrderAvro}, {kProtobuf, kOrderProto}, {kJson, kOrderJson}};
  int accepted = 0;
  for (uint32_t seed = 0; seed < 600; ++seed) {
    std::mt19937 random(seed);
    SchemaText schema = samples[seed % samples.size()];
    const char replacement = schema.text[random() % schema.text.size()];
    schema.text[random() % schema.text.size()] = replacement;
    const auto forms = schema_forms(schema);
    if (!forms.ok()) continue;
    ++accepted;
    const SchemaText stored{schema.type, forms->text};
    ASSERT_EQ(schema_forms(stored)->normal, forms->normal) << "seed " << seed;
    ASSERT_EQ(find_conflict(Reading<SchemaText>{stored, schema}).value_or(""), "") << "seed " << seed;
  }
  EXPECT_GT(accepted, 60);
}

}  // namespace
}  // namespace strom::registry

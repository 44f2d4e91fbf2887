// Random schemas and values round-trip through every codec; corrupt files are errors.
#include "avro/file.h"

#include <limits>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "avro/encoder.h"

namespace strom::avro {
namespace {

using nlohmann::json;
using testing::HasSubstr;

constexpr AvroCodec kCodecs[] = {AvroCodec::kNull, AvroCodec::kDeflate, AvroCodec::kSnappy,
                                 AvroCodec::kZstandard};

class AvroGenerator {
 public:
  explicit AvroGenerator(uint64_t seed) : random_(seed) {}

  json schema(int depth, bool in_union = false) {
    const char* primitives[] = {"null", "boolean", "int", "long", "float", "double", "bytes", "string"};
    const std::string name = fmt::format("a.t{}", names_++);
    switch (random_() % (depth == 0 ? 3 : 8)) {
      case 0:
        return {{"type", "fixed"}, {"name", name}, {"size", random_() % 5}};
      case 1:
        return {{"type", "enum"}, {"name", name}, {"symbols", {"X", "Y", "Z"}}};
      case 3:
        return {{"type", "array"}, {"items", schema(depth - 1)}};
      case 4:
        return {{"type", "map"}, {"values", schema(depth - 1)}};
      case 5:
        return in_union ? json("long") : json::array({"null", schema(depth - 1, true)});
      case 6:
      case 7: {
        json fields = json::array();
        for (uint64_t i = random_() % 6; i > 0; --i)
          fields.push_back({{"name", fmt::format("f{}", i)}, {"type", schema(depth - 1)}, {"field-id", i}});
        return {{"type", "record"}, {"name", name}, {"fields", fields}};
      }
      default:
        return primitives[random_() % 8];
    }
  }

  json value(const json& type) {
    if (type.is_array()) return value(type[random_() % type.size()]);
    const std::string kind = type.is_string() ? type : type["type"];
    if (kind == "null") return nullptr;
    if (kind == "boolean") return random_() % 2 == 0;
    if (kind == "int") return static_cast<int32_t>(random_()) >> (random_() % 32);
    if (kind == "long") return static_cast<int64_t>(random_()) >> (random_() % 64);
    if (kind == "float") return static_cast<float>(random_() % 1000) / 7;
    if (kind == "double") return static_cast<double>(random_()) / 7;
    if (kind == "string") return std::string(random_() % 200, 'x');
    if (kind == "bytes") return json::binary(Buffer(random_() % 200, 0xfe));
    if (kind == "fixed") return json::binary(Buffer(type["size"].get<size_t>(), 0x80));
    if (kind == "enum") return type["symbols"][random_() % 3];
    json result = kind == "array" ? json::array() : json::object();
    if (kind == "record") {
      for (const json& field : type["fields"])
        result[field["name"].get<std::string>()] = value(field["type"]);
      return result;
    }
    for (uint64_t i = random_() % 4; i > 0; --i) {
      if (kind == "array") result.push_back(value(type["items"]));
      if (kind == "map") result[std::to_string(i)] = value(type["values"]);
    }
    return result;
  }

 private:
  std::mt19937_64 random_;
  int names_ = 0;
};

// An uncompressed file with one block.
Buffer avro_with_block(const char* schema, int64_t count, const Buffer& block) {
  Buffer file = write_avro({.schema = json::parse(schema)}, AvroCodec::kNull).value();
  const Buffer sync(file.end() - 16, file.end());
  put_avro_long(file, count);
  put_avro_bytes(file, block);
  append(file, sync);
  return file;
}

TEST(Avro, RandomFilesRoundTripAndSurviveCorruption) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    AvroGenerator generator(seed);
    AvroFile file{.schema = generator.schema(3), .metadata = {{"key", std::string("\0\xff", 2)}}};
    for (uint64_t i = 0; i < seed % 7; ++i) file.records.push_back(generator.value(file.schema));
    const Buffer bytes = write_avro(file, kCodecs[seed % 4]).value();
    const AvroFile read = read_avro(bytes).value();
    EXPECT_EQ(read.schema, file.schema);
    EXPECT_EQ(read.metadata, file.metadata);
    EXPECT_EQ(read.records, file.records);

    EXPECT_EQ(read_avro(ByteView(bytes).first(bytes.size() - 1)).code(), ErrorCode::kCorruptRecord);
    std::mt19937_64 random(seed);
    for (int i = 0; i < 10; ++i) {
      Buffer corrupt = bytes;
      corrupt[random() % corrupt.size()] = static_cast<uint8_t>(random());
      EXPECT_THAT(read_avro(corrupt, 1 << 20).code(),
                  testing::AnyOf(ErrorCode::kNone, ErrorCode::kCorruptRecord));
    }
  }
}

TEST(Avro, LargeFilesHaveSeveralBlocksAndRespectTheLimit) {
  const AvroFile file{.schema = "string", .records = std::vector<json>(100, std::string(10'000, 'a'))};
  for (const AvroCodec codec : kCodecs) {
    const Buffer bytes = write_avro(file, codec).value();
    EXPECT_EQ(read_avro(bytes).value().records, file.records);
    EXPECT_EQ(read_avro(bytes, 200'000).code(), ErrorCode::kCorruptRecord);
    int visited = 0;
    EXPECT_TRUE(visit_avro(bytes, [&](json&&) { return ++visited, Status(); }, 200'000).ok());
    EXPECT_EQ(visited, 100);
  }
}

TEST(Avro, DecodesBlocksWithSizesAndNamedReferences) {
  const char* schema = R"({"type":"record","name":"Node","namespace":"n","fields":[
      {"name":"items","type":{"type":"array","items":"long"}},{"name":"next","type":["null","Node"]}]})";
  // Two items in a block of 3 bytes, one more item, then a second node with no items.
  const AvroFile file = read_avro(avro_with_block(schema, 1, from_hex("0306018001020400020000"))).value();
  EXPECT_EQ(file.records.at(0), json::parse(R"({"items":[-1,64,2],"next":{"items":[],"next":null}})"));
}

TEST(Avro, FilesMayHaveSchemasThatARegistryRefuses) {
  for (const char* schema :
       {R"({"type":{"type":"int"}})", R"(["null","null"])", R"({"type":"fixed","name":"int","size":1})",
        R"({"type":"fixed","name":"F","size":1,"aliases":7})",
        R"({"type":"enum","name":"E","symbols":["A","A"]})",
        R"({"type":"enum","name":"E","symbols":["A"],"default":"B"})",
        R"({"type":"record","name":"R","fields":[{"name":"","type":"int"}]})"}) {
    EXPECT_FALSE(parse_schema(schema, {}).ok()) << schema;
    EXPECT_EQ(read_avro(avro_with_block(schema, 1, {0})).value().records.size(), 1U) << schema;
  }
  EXPECT_FALSE(parse_file_schema(json::parse(R"([{"type":["int"]}])")).ok());
}

TEST(Avro, RejectsUnboundedData) {
  const int64_t many = std::numeric_limits<int64_t>::max();
  EXPECT_THAT(read_avro(avro_with_block(R"("null")", many, {}), 1 << 16).error().message, HasSubstr("limit"));
  Buffer items;
  put_avro_long(items, many);
  EXPECT_THAT(
      read_avro(avro_with_block(R"({"type":"array","items":"null"})", 1, items), 1 << 16).error().message,
      HasSubstr("limit"));
  const char* endless = R"({"type":"record","name":"R","fields":[{"name":"r","type":"R"}]})";
  EXPECT_THAT(read_avro(avro_with_block(endless, 1, {})).error().message, HasSubstr("nested"));
}

TEST(Avro, WritesDefaultsAndNamesTheFieldThatDoesNotFit) {
  AvroFile file{.schema = json::parse(R"({"type":"record","name":"R","fields":[
      {"name":"a","type":"int","default":7},{"name":"b","type":["null","float","double"]},
      {"name":"c","type":"bytes","default":"\u00ff"}]})")};
  file.records = {json::object(), json{{"b", 0.1}}};
  const AvroFile read = read_avro(write_avro(file, AvroCodec::kNull).value()).value();
  EXPECT_EQ(read.records.at(0), (json{{"a", 7}, {"b", nullptr}, {"c", json::binary({0xff})}}));
  EXPECT_EQ(read.records.at(1)["b"], 0.1);
  file.records = {json{{"a", int64_t{1} << 31}}};
  EXPECT_THAT(write_avro(file, AvroCodec::kNull).error().message, HasSubstr("field 'a'"));
}

}  // namespace
}  // namespace strom::avro

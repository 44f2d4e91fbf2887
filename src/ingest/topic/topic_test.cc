// Records of each format go through a Mapper into a model of a table, whose rows are compared as text.
#include <random>

#include <gmock/gmock.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/text_format.h>

#include "base/crc32c.h"
#include "ingest/topic/history.h"
#include "ingest/topic/kafka_properties.h"
#include "ingest/topic/key_changes.h"
#include "ingest/topic/positions.h"
#include "ingest/topic/scalar.h"
#include "ingest/topic/topic_filter.h"
#include "registry/protobuf_schema.h"
#include "text/value_text.h"

namespace strom::ingest::topic {
namespace {

using model::DataType;
using registry::SchemaType;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ModelTable {
 public:
  explicit ModelTable(MapperOptions options = {}, model::Schema::Parts parts = {})
      : mapper_(std::move(options)), parts_(std::move(parts)) {}
  ModelTable(SchemaType type, const std::string& schema) : ModelTable({.format = "registry"}) {
    use({type, schema});
  }

  // Later values get the framing of this schema.
  void use(const registry::SchemaText& schema) {
    mapper_.values().add_schema(++id_, schema);
    framing_ = std::string(4, '\0') + static_cast<char>(id_);
  }

  // Returns the row's own values that are not null, or the error.
  std::string put(const std::optional<std::string>& value, const std::string& key = "k") {
    Message message{.key = Buffer(key.begin(), key.end())};
    if (value) append(message.value.emplace(), as_bytes(framing_ + *value));
    while (true) {
      const Columns columns = parts_.columns.empty() ? Columns() : Columns(*model::Schema::make(parts_));
      const Result<Change> change = mapper_.map(message, columns);
      if (!change.ok()) return (change.code() == kBadRecord ? "bad: " : "stop: ") + change.error().message;
      if (change->kind != Change::Kind::kEvolve) return describe(*change);
      if (parts_.columns.empty()) parts_.primary_key = change->key;
      for (const auto& added : change->evolution.add) parts_.columns.push_back(added.column);
      for (const auto& widened : change->evolution.modify)
        parts_.columns[*columns.find(widened.name)].type = *widened.type;
      for (const auto& column : change->rescaled)
        parts_.columns[*columns.find(column.name)].type = column.type;
    }
  }

  std::string type(const std::string& name) const {
    return model::Schema::make(parts_)->find(name)->type.to_string();
  }

 private:
  std::string describe(const Change& change) const {
    std::string text = change.kind == Change::Kind::kDelete ? "delete" : "";
    if (change.kind == Change::Kind::kUpdate) text = fmt::format("update {}", fmt::join(change.columns, ","));
    for (size_t i = 0; i < change.row.fields.size(); ++i) {
      const model::Column& column = parts_.columns[i];
      const format::Value& value = change.row.fields[i];
      if (value.is_null() || column.name.starts_with("_kafka")) continue;
      text +=
          fmt::format("{}{}={}", text.empty() ? "" : " ", column.name, text::value_text(value, column.type));
    }
    return text;
  }

  Mapper mapper_;
  model::Schema::Parts parts_;
  int32_t id_ = 0;
  std::string framing_;
};

std::string avro_long(int64_t number) {
  std::string bytes;
  uint64_t bits = static_cast<uint64_t>(number) << 1 ^ (number < 0 ? UINT64_MAX : 0);
  for (; bits >= 0x80; bits >>= 7) bytes += static_cast<char>(bits | 0x80);
  return bytes + static_cast<char>(bits);
}
std::string avro_text(const std::string& text) { return avro_long(std::ssize(text)) + text; }
std::string avro_record(const std::string& type) {
  return R"({"type":"record","name":"R","fields":[{"name":"v","type":)" + type + "}]}";
}

TEST(TopicJson, InfersAndFlattens) {
  ModelTable table;
  EXPECT_EQ(table.put(R"({"n":1,"x":1.5,"a":{"b":true,"c":null},"l":[1.10,{}],"big":18446744073709551615})"),
            "n=1 x=1.5 a__b=true l=[1.10,{}] big=18446744073709551615");
  EXPECT_EQ(table.type("n") + table.type("x") + table.type("big"), "BIGINTDOUBLESTRING");
  EXPECT_EQ(table.put(R"({"n":2.0,"x":3,"a":"text"})"), "n=2 x=3 a=text");
  EXPECT_EQ(table.put(R"({"a":{"b":false}})"), "a__b=false");
}

TEST(TopicJson, RefusesWhatWouldBeAltered) {
  ModelTable table({}, {{{"n", DataType::integer()},
                         {"x", DataType::float64()},
                         {"d", DataType::decimal(5, 2)},
                         {"t", DataType::timestamp_ltz(3)},
                         {"h", DataType::time(3)}}});
  for (const char* record : {R"({"n":1.5})",
                             R"({"n":2147483648})",
                             R"({"n":""})",
                             R"({"n":"007"})",
                             R"({"x":9007199254740993.0})",
                             R"({"n":{}})",
                             R"({"x":9007199254740993})",
                             R"({"x":0.12345678901234567891})",
                             R"({"d":1.005})",
                             R"({"t":"2024-01-01T00:00:00.0001Z"})",
                             R"({"t":1700000000})",
                             R"({"h":"01:02:03.0004"})",
                             R"({"n":1,"n":2})",
                             R"({"N":1})",
                             R"({"":1})",
                             R"({"__offset":1})",
                             R"({"_kafka_offset":1})",
                             R"({"a__b":1,"a":{"b":2}})",
                             "[1]",
                             "{",
                             "",
                             "{\"s\":\"\xff\"}"}) {
    EXPECT_THAT(table.put(record), StartsWith("bad: ")) << record;
  }
  EXPECT_THAT(table.put(std::string("{}\0{}", 5)), StartsWith("bad: "));
  EXPECT_EQ(table.put(R"({"d":1.500,"t":"2024-01-01T01:00:00+01:00"})"), "d=1.50 t=2024-01-01 00:00:00Z");
}

TEST(TopicJson, LimitsColumnsAndDepth) {
  std::string wide = R"({"c":0)";
  for (size_t i = 0; i < kMaxColumns; ++i) wide += fmt::format(R"(,"c{}":0)", i);
  EXPECT_THAT(ModelTable().put(wide + "}"), HasSubstr("1000 columns"));
  std::string deep = "1";
  for (size_t i = 0; i <= kMaxFlattenedDepth; ++i) deep = fmt::format(R"({{"a":{}}})", deep);
  EXPECT_EQ(ModelTable().put(deep), R"(a__a__a__a__a__a__a__a={"a":1})");
}

TEST(TopicScalars, RandomNumbersKeepTheirDigits) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 2000; ++round) {
    const auto number = std::bit_cast<double>(random());
    if (!std::isnormal(number)) continue;
    EXPECT_EQ(*parse_exact(fmt::format("{}", number), DataType::float64()), format::Value(number));
    const format::Decimal decimal{
        (format::Int128{static_cast<int64_t>(random())} * (random() >> 4)) >> random() % 120, 38, round % 39};
    const Buffer bytes = format::to_big_endian(decimal.unscaled);
    EXPECT_EQ(*Scalar::decimal(38, decimal.scale).convert(bytes), format::Value(decimal));
    EXPECT_EQ(*Scalar::decimal(65, decimal.scale).convert(bytes), format::Value(format::to_text(decimal)));
  }
}

TEST(TopicAvro, MapsTypes) {
  const auto one = [](const std::string& type, const std::string& bytes) {
    return ModelTable(SchemaType::kAvro, avro_record(type)).put(bytes);
  };
  EXPECT_EQ(one(R"({"type":"long","logicalType":"timestamp-micros"})", avro_long(-1)),
            "v=1969-12-31 23:59:59.999999Z");
  EXPECT_EQ(one(R"({"type":"long","connect.name":"io.debezium.time.MicroTime"})", avro_long(-90'000'000'001)),
            "v=-25:00:00.000001");
  EXPECT_THAT(one(R"({"type":"long","connect.name":"io.debezium.time.MicroTimestamp"})",
                  avro_long(9223372036825200000)),
              HasSubstr("infinite"));
  EXPECT_EQ(one(R"(["int","string"])", avro_long(1) + avro_text("a")), R"(v={"string":"a"})");
  EXPECT_EQ(one(R"(["null","R"])", avro_long(1) + avro_long(1) + avro_long(0)), R"(v={"v":{"v":null}})");
  EXPECT_EQ(one(R"({"type":"map","values":"int"})",
                avro_long(-1) + avro_long(3) + avro_text("a") + avro_long(7) + avro_long(0)),
            R"(v={"a":7})");
  EXPECT_THAT(one(R"(["null","R"])", std::string(200, '\2')), HasSubstr("100 levels"));
  EXPECT_THAT(one(R"({"type":"array","items":"null"})", avro_long(INT64_MAX)),
              HasSubstr("decodes to more than"));
  EXPECT_THAT(one(R"("int")", avro_long(int64_t{1} << 31)), StartsWith("bad: column 'v'"));
  EXPECT_THAT(one(R"("int")", avro_long(1) + "x"), HasSubstr("follow the Avro value"));
}

TEST(TopicAvro, RandomArraysRoundTripAndTheirPrefixesAreBad) {
  std::mt19937_64 random(2);
  ModelTable table(SchemaType::kAvro, avro_record(R"({"type":"array","items":"long"})"));
  for (int round = 0; round < 200; ++round) {
    std::vector<int64_t> numbers(random() % 6);
    std::string bytes;
    for (int64_t& number : numbers) {
      number = static_cast<int64_t>(random()) >> random() % 64;
      bytes += avro_long(1) + avro_long(number);
    }
    EXPECT_EQ(table.put(bytes + '\0'), fmt::format("v=[{}]", fmt::join(numbers, ",")));
    EXPECT_THAT(table.put(bytes.substr(0, random() % (bytes.size() + 1))), StartsWith("bad: "));
  }
}

TEST(TopicAvro, WidensAndStopsAtOtherChanges) {
  ModelTable table(SchemaType::kAvro, avro_record(R"("int")"));
  for (const char* type : {R"("int")", R"("long")", R"("int")"}) {
    table.use({SchemaType::kAvro, avro_record(type)});
    EXPECT_EQ(table.put(avro_long(5)), "v=5");
  }
  EXPECT_EQ(table.type("v"), "BIGINT");
  table.use({SchemaType::kAvro, avro_record(R"("string")")});
  EXPECT_THAT(table.put(avro_text("5")), StartsWith("stop: column 'v' is BIGINT"));
}

constexpr const char* kProto = R"(syntax = "proto3"; import "google/protobuf/timestamp.proto";
  message M {
    enum E { A = 0; B = 1; }
    message N { sint64 a = 1; optional sfixed32 b = 2; }
    int32 i = 1; uint64 u = 2; E e = 3; N n = 4; repeated int64 r = 5; map<int32, N> m = 6;
    oneof o { string s = 7; double d = 8; }
    google.protobuf.Timestamp t = 9;
  })";

// Has libprotobuf merge the messages, and returns their concatenation and the merged one.
std::pair<std::string, std::string> serialize(const std::vector<std::string>& texts) {
  static const auto kSchema = *registry::ProtobufSchema::parse({SchemaType::kProtobuf, kProto});
  google::protobuf::DynamicMessageFactory factory;
  const std::unique_ptr<google::protobuf::Message> message(factory.GetPrototype(*kSchema.message({}))->New());
  std::string parts;
  for (const std::string& text : texts) {
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, message.get()));
    parts += message->SerializeAsString();
  }
  EXPECT_TRUE(message->ParseFromString(parts));
  return {'\0' + parts, '\0' + message->SerializeAsString()};
}

TEST(TopicProtobuf, ReadsAndMergesAsLibprotobufDoes) {
  const std::vector<std::string> parts{"i: -1",
                                       "u: 18446744073709551615",
                                       "e: 7",
                                       "n {a: -5}",
                                       "n {b: -6}",
                                       "r: [1, -2]",
                                       "m {key: 0 value {a: 1}}",
                                       "m {key: 0 value {b: 2}}",
                                       "s: 'x'",
                                       "d: 0.5",
                                       "t {seconds: 1 nanos: 2}"};
  ModelTable table(SchemaType::kProtobuf, kProto);
  EXPECT_EQ(table.put(serialize({}).first), "i=0 u=0 e=A r=[] m={}");
  EXPECT_EQ(table.put(serialize(parts).first),
            R"(i=-1 u=18446744073709551615 e=7 n__a=-5 n__b=-6 r=[1,-2] m={"0":{"a":0,"b":2}} )"
            "d=0.5 t=1970-01-01 00:00:01.000000002Z");
  EXPECT_THAT(table.put(serialize({}).first + "\x78\x01"), HasSubstr("M has no field 15"));
  std::mt19937_64 random(3);
  for (int round = 0; round < 200; ++round) {
    std::vector<std::string> chosen(random() % 12);
    for (std::string& one : chosen) one = parts[random() % parts.size()];
    const auto [joined, merged] = serialize(chosen);
    EXPECT_EQ(table.put(joined), table.put(merged));
  }
}

TEST(TopicJsonSchema, ChecksDeclaredPropertiesAndKeepsOthers) {
  ModelTable table({.format = "registry"});
  table.use({SchemaType::kJson,
             R"({"type":"object","required":["n"],"properties":{"n":{"type":"integer"},"self":{"$ref":"#"},
      "p":{"oneOf":[{"type":"null"},{"$ref":"p.json#/$defs/p"}]},"l":{"type":"array","items":{"type":"number"}}}})",
             {{"p.json", R"({"$defs":{"p":{"properties":{"day":{"type":"string","format":"date"}}}}})"}}});
  EXPECT_EQ(table.put(R"({"n":1,"self":{"n":2,"z":3},"p":{"day":"2024-02-29","more":4},"l":[1.5]})"),
            R"(n=1 self={"n":2,"z":3} p__day=2024-02-29 l=[1.5] p__more=4)");
  EXPECT_EQ(table.type("p__day") + table.type("l"), "DATEARRAY<DOUBLE>");
  for (const char* record : {"{}", R"({"n":"1"})", R"({"n":null})"})
    EXPECT_THAT(table.put(record), StartsWith("bad: "));
  EXPECT_THAT(ModelTable(SchemaType::kJson, R"({"$ref":"#"})").put("{}"), StartsWith("stop: "));
}

TEST(TopicConnectJson, ReadsLogicalTypesWithAndWithoutItsCache) {
  const std::string start =
      R"({"schema":{"type":"struct","fields":[)"
      R"({"field":"d","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},)"
      R"({"field":"v","type":"struct","optional":true,"name":"io.debezium.data.VariableScaleDecimal"},)"
      R"({"field":"m","type":"map","optional":true,"keys":{"type":"int8"},"values":{"type":"double"}}]},"payload":)";
  ModelTable table({.format = "connect-json"});
  EXPECT_EQ(table.put(start + R"({"d":"/w==","v":{"scale":-2,"value":"Bw=="},"m":[[1,"NaN"]]}})"),
            R"(d=-0.01 v=700 m={"1":"NaN"})");
  EXPECT_EQ(table.put(start + R"({"d":1.5}})"), "d=1.50");
  for (const char* rest : {R"({"d":1,"other":2}})", R"({"d":1},"more":{}})", "{}}"})
    EXPECT_THAT(table.put(start + rest), StartsWith("bad: "));
}

TEST(TopicModes, DebeziumEventsBecomeChanges) {
  ModelTable table({.mode = Mode::kDebezium});
  const std::string key = R"({"id":1})";
  EXPECT_EQ(table.put(std::nullopt, key), "");
  EXPECT_EQ(table.put(R"({"op":"r","after":{"id":1,"big":"x","n":1}})", key), "id=1 big=x n=1");
  EXPECT_EQ(table.put(R"({"op":"u","after":{"id":1,"big":"__debezium_unavailable_value","n":null}})", key),
            "update 0,2 id=1");
  EXPECT_THAT(table.put(R"({"op":"c","after":{"big":"__debezium_unavailable_value"}})", key),
              HasSubstr("REPLICA IDENTITY"));
  EXPECT_EQ(table.put(R"({"op":"d","after":null})", key), "delete id=1");
  EXPECT_EQ(table.put(std::nullopt, "1"), "delete id=1");
  EXPECT_THAT(table.put(std::nullopt, "01"), HasSubstr("canonical"));
  EXPECT_THAT(table.put(std::nullopt, R"({"other":1})"), HasSubstr("fields (id)"));
  EXPECT_THAT(table.put(R"({"op":"t"})", key), HasSubstr("truncated"));
  EXPECT_THAT(table.put(R"({"op":"u","after":{"id":2}})", key), HasSubstr("1 in the key, but 2"));
  EXPECT_THAT(table.put(R"({"id":1})", key), HasSubstr("Debezium event"));
}

std::string connect_value(const std::string& type, const std::string& value) {
  return R"({"schema":{"type":"struct","fields":[{"field":"v",)" + type + R"(}]},"payload":{"v":)" + value +
         "}}";
}

TEST(TopicModes, InfiniteTimesAreBadValues) {
  const auto put = [](const std::string& name, int64_t value) {
    return ModelTable({.format = "connect-json"})
        .put(
            connect_value(R"("type":"int64","name":"io.debezium.time.)" + name + '"', std::to_string(value)));
  };
  for (const int64_t days : {-2147472692, -2147472691, 2146033636, -622191234})
    EXPECT_THAT(put("Date", days), HasSubstr("infinite"));
  EXPECT_EQ(put("Date", 2932896), "v=9999-12-31");
  for (const char* name : {"Timestamp", "MicroTimestamp", "NanoTimestamp"}) {
    EXPECT_THAT(put(name, 9223372036825200000), HasSubstr("infinite"));
    EXPECT_THAT(put(name, -9223372036832400000), HasSubstr("infinite"));
  }
}

TEST(TopicModes, OnlyAPrimaryKeyTableFollowsALargerScale) {
  const auto seven = [](int precision, int scale) {
    return connect_value(fmt::format(R"("type":"bytes","name":"org.apache.kafka.connect.data.Decimal",)"
                                     R"("parameters":{{"connect.decimal.precision":"{}","scale":"{}"}})",
                                     precision, scale),
                         R"("Bw==")");
  };
  ModelTable keyed({.mode = Mode::kUpsert, .format = "connect-json"});
  EXPECT_EQ(keyed.put(seven(10, 2)), "key=k v=0.07");
  EXPECT_EQ(keyed.put(seven(6, 4)), "key=k v=0.0007");
  EXPECT_EQ(keyed.put(seven(10, 2)), "key=k v=0.0700");
  EXPECT_EQ(keyed.type("v"), "DECIMAL(12, 4)");
  ModelTable log({.format = "connect-json"});
  EXPECT_EQ(log.put(seven(10, 2)), "v=0.07");
  EXPECT_THAT(log.put(seven(6, 4)), StartsWith("stop: "));
}

TEST(TopicKeyChanges, BothEventsHaveOneId) {
  Mapper mapper({.mode = Mode::kDebezium});
  const Columns columns(
      *model::Schema::make({.columns = {{"id", DataType::integer()}}, .primary_key = {"id"}}));
  const auto id = [&](char operation, int key, std::string_view other, int64_t lsn) {
    Message message;
    append(message.key.emplace(), as_bytes(fmt::format(R"({{"id":{}}})", key)));
    append(message.value.emplace(),
           as_bytes(fmt::format(R"({{"op":"{}","source":{{"lsn":{}}}}})", operation, lsn)));
    append(message.other_key, as_bytes(other));
    return key_change_id("t", mapper.event(message, columns).value()).value();
  };
  EXPECT_EQ(id('d', 1, R"({"id":2})", 7), id('c', 2, R"({"schema":null,"payload":{"id":1}})", 7));
  EXPECT_NE(id('d', 1, R"({"id":2})", 7), id('c', 2, R"({"id":1})", 8));
  EXPECT_NE(id('d', 1, R"({"id":2})", 7), id('c', 1, R"({"id":2})", 7));
  EXPECT_EQ(id('d', 1, "unreadable", 1LL << 60), id('c', 2, "other", 1LL << 60));
}

TEST(TopicKeyChanges, TheOldestRowsAreForgotten) {
  OldRows rows(25'000);
  for (const char* id : {"a", "b", "c"})
    rows.put(id, OldRow{{"v", {DataType::string(), std::string(10'000, 'x')}}});
  EXPECT_EQ(rows.find("a"), nullptr);
  EXPECT_NE(rows.find("b"), nullptr);
}

TEST(TopicKeyChanges, AHeldPartitionSkipsNoRecord) {
  HeldRecords held;
  held.hold(0, 9);
  held.keep({.partition = 0, .value = Buffer(kFetchBytes)});
  held.hold(1, 8);
  held.keep({.partition = 1});
  std::vector<Message> fetched{{0, 1}, {2, 0}};
  held.drop_excess(fetched);
  ASSERT_EQ(fetched.size(), 1U);
  EXPECT_EQ(held.reach({{1, 5}, {2, 1}}), (PartitionOffsets{{2, 1}}));
  EXPECT_FALSE(held.must_fetch_again());
  EXPECT_EQ(held.release().at(0).partition, 1);
  EXPECT_TRUE(held.must_fetch_again());
  EXPECT_EQ(held.reach({}), (PartitionOffsets{{1, 5}}));
}

TEST(TopicPositions, NoticeEveryKindOfGap) {
  TopicState state{.table = "t", .schemas = {{1, 2}}, .keyless_records = 0, .rescaled_column = "v"};
  ASSERT_TRUE(follow_topic({"a", 1, {{5, 9}}}, Mode::kUpsert, state).ok());
  EXPECT_EQ(state.partitions[0].next, 5);
  EXPECT_EQ(parse_states(states_to_json({{"t", state}}))->at("t"), state);
  for (const TopicStatus& status : std::vector<TopicStatus>{{"b", 1, {{5, 9}}},
                                                            {"a", 1, {{6, 9}}},
                                                            {"a", 1, {{0, 4}}},
                                                            {"a", 1, {{0, 9, {}, 3}}},
                                                            {"a", 1, {{5, 9}, {0, 0}}}}) {
    EXPECT_EQ(follow_topic(status, Mode::kUpsert, state).code(), kHistoryLost);
  }
  EXPECT_EQ(continue_partition({5}, {0, 9}, {0, 7, 7}, {}), (PartitionState{7}));
  EXPECT_EQ(continue_partition({5}, {8, 9}, {0, 7, 7}, {}), (PartitionState{8}));
  EXPECT_EQ(continue_partition({5}, {0, 9, {}, 3}, {0, 7, 7}, {}), (PartitionState{3, 1, 3, {}, 7}));
}

TEST(TopicPositions, ACheckpointWithoutSamplesOpens) {
  const TopicStates states =
      parse_states(
          R"({"version":1,"topics":{"t":{"table":"t","letter_table":"t_dlq","identity":"table ID 7","own_table":7,)"
          R"("resync":0,"erasing":false,"letters_in_doubt":false,"rows":"","letters":"","schemas":[],)"
          R"("partitions":[[120,1,2,-1,3]]}}})")
          .value();
  const PartitionState& partition = states.at("t").partitions.at(0);
  EXPECT_EQ(partition, (PartitionState{120, 1, 2, {-1, 3}}));
  EXPECT_EQ(HistoryCheck(partition, {10, 200}).changed(), std::nullopt);
  EXPECT_EQ(HistoryCheck(partition, {10, 200}).verified_end(), 10);
  TopicStates sampled = states;
  note_sample(sampled.at("t").partitions[0], {119, 1});
  EXPECT_EQ(states_to_json(sampled, 0), states_to_json(states));
}

TEST(TopicHistory, StoredChecksumsKeepTheirMeaning) {
  EXPECT_EQ(sample_of({0, 7, 1000, std::nullopt, Buffer{'a'}}),
            (Sample{7, crc32c(as_bytes(std::string("1000,-1,1,a")))}));
}

// Records before `kept` have the checksum 1, and those that replace the others have 2.
TEST(TopicHistory, NoReplacedRecordCountsAsVerified) {
  for (unsigned seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto below = [&](int64_t end) { return static_cast<int64_t>(random()) % end; };
    PartitionState state;
    for (int64_t fetches = 1 + below(300); fetches > 0; --fetches) {
      state.next += 1 + below(10);
      note_sample(state, {state.next - 1, 1});
      if (below(2) == 0) confirm_latest(state);
    }
    ASSERT_LE(state.samples.size(), kMaxSamples);
    const TopicStates states{{"t", {.table = "t", .partitions = {state}}}};
    ASSERT_EQ(parse_states(states_to_json(states)).value(), states);

    const int64_t kept = below(4) == 0 ? state.next : below(state.next);
    const bool lost = kept < state.next;
    const bool compacted = below(2) == 0;
    const int64_t end = kept + below(state.next);
    if (!state.latest && end > state.next) note_sample(state, {end - 1, 2});  // The reader went on.
    HistoryCheck check(state, {0, end});
    while (const auto offset = check.wanted())
      check.take(compacted && below(2) == 0 ? std::nullopt : std::optional(*offset < kept ? 1U : 2U));
    EXPECT_LE(check.verified_end(), lost ? kept : end);
    EXPECT_TRUE(lost || !check.changed());
    if (compacted) continue;
    EXPECT_EQ(check.changed().has_value(), lost);
    for (const Sample& sample : state.samples)
      EXPECT_EQ(sample.offset < check.verified_end(), sample.offset < kept);
  }
}

TEST(TopicSettings, PatternsMatchWholeNames) {
  const TopicFilter filter =
      *TopicFilter::make({.include = {R"(pg\.\w+\d)", "a|ab", "_.*"}, .exclude = {".*9"}});
  for (const char* topic : {"pg.t1", "a", "ab"}) EXPECT_TRUE(filter.selects(topic)) << topic;
  for (const char* topic : {"pgxt1", "pg.t9", "abc", "ba", "__consumer_offsets"})
    EXPECT_FALSE(filter.selects(topic)) << topic;
  for (const char* pattern : {"(", "a\\", "(a)\\1"})
    EXPECT_FALSE(TopicFilter::make({.include = {pattern}}).ok()) << pattern;
}

TEST(TopicSettings, KafkaPropertiesAreRestricted) {
  const model::Pipeline pipeline{.from = "kafka://me@localhost:1"};
  EXPECT_EQ(kafka_properties(pipeline, "secret")->at("security.protocol"), "SASL_SSL");
  EXPECT_FALSE(kafka_properties(pipeline, "").ok());
  for (const auto& [key, value] : KafkaProperties{
           {"auto.offset.reset", "latest"}, {"sasl.mechanism", "GSSAPI"}, {"security.protocol", "ssl"}}) {
    model::Pipeline changed = pipeline;
    changed.settings.set("kafka." + key, value);
    EXPECT_THAT(kafka_properties(changed, "secret").error().message, HasSubstr(key));
  }
}

}  // namespace
}  // namespace strom::ingest::topic

// An input is a byte that chooses the mode, then a schema if the format has one, then values, all separated
// by `|`. Each value must be refused or become a row of the table's types, after few changes of the table.
#include "tests/fuzz/topic_records.h"

#include "ingest/topic/mapper.h"
#include "ingest/topic_mirror/fetch_log.h"
#include "ingest/topic_mirror/topic_state.h"
#include "text/json_value.h"

namespace strom::fuzz {

namespace {

using namespace ingest::topic;
using namespace std::string_view_literals;
using registry::SchemaType;

void map_message(Mapper& mapper, const Message& message, model::Schema::Parts& table) {
  for (int evolutions = 0;; ++evolutions) {
    STROM_CHECK(evolutions <= 3, "the table keeps changing for one record");
    const Columns columns = table.columns.empty() ? Columns() : Columns(*model::Schema::make(table));
    mapper.event(message, columns);
    const Result<Change> change = mapper.map(message, columns);
    STROM_CHECK(change.ok() || change.code() == kBadRecord || change.code() == kTableStops,
                "a record would be retried forever");
    if (!change.ok() || change->kind == Change::Kind::kNone) return;
    if (change->kind != Change::Kind::kEvolve) {
      text::json_text(change->row, columns.schema().row_type());  // This throws for a value of another type.
      return;
    }
    if (table.columns.empty()) table.primary_key = change->key;
    for (const auto& added : change->evolution.add) table.columns.push_back(added.column);
    for (const auto& widened : change->evolution.modify)
      table.columns[*columns.find(widened.name)].type = *widened.type;
    for (const auto& column : change->rescaled) table.columns[*columns.find(column.name)].type = column.type;
  }
}

void map_records(ByteView input, const char* format, std::optional<SchemaType> type = std::nullopt) {
  Choices choices(input);
  const size_t choice = choices.below(6);
  Mapper mapper({.mode = static_cast<Mode>(choice % 3), .format = format, .nulls_bad_values = choice >= 3});
  const auto next = [&] {
    const ByteView part = choices.take(as_text(choices.rest()).find('|'));
    choices.byte();
    return part;
  };
  if (type) mapper.values().add_schema(1, {*type, to_string(next())});
  model::Schema::Parts table;
  for (int count = 0; count < 8 && !choices.empty(); ++count) {
    Message message{.key = Buffer{'k'}, .value = type ? Buffer{0, 0, 0, 0, 1} : Buffer()};
    append(*message.value, next());
    message.other_key = *message.value;
    map_message(mapper, message, table);
  }
}

}  // namespace

void topic_json(ByteView input) { map_records(input, "json"); }
void topic_connect(ByteView input) { map_records(input, "connect-json"); }
void topic_json_schema(ByteView input) { map_records(input, "registry", SchemaType::kJson); }
void topic_avro(ByteView input) { map_records(input, "registry", SchemaType::kAvro); }
void topic_protobuf(ByteView input) { map_records(input, "registry", SchemaType::kProtobuf); }

void topic_mirror(ByteView input) {
  ingest::topic_mirror::FetchLog().read(as_text(input));
  const auto topics = ingest::topic_mirror::parse_mirrored_topics(as_text(input));
  if (!topics.ok()) return;
  STROM_CHECK(
      ingest::topic_mirror::parse_mirrored_topics(ingest::topic_mirror::mirrored_topics_to_json(*topics))
          .ok());
}

std::vector<Buffer> topic_mirror_seeds() {
  return {seed({}, R"({"version":1,"mirrored_topics":[{"topic":"a","resync":0,"table_id":7,"topic_id":"t",
    "cluster_id":"c","copied":true,"complete_ms":5,"gaps":[["0",1,2]],"partitions":[[9,8,77,1,2]]}]})"),
          seed({}, "1 ops) on a [0] fetch queue (v2, last_offset 4, 0 aborted msgsets, gzip)"),
          seed({}, R"(b: Topic a [1] MessageSet size 0, error "Unknown")")};
}

std::vector<Buffer> topic_json_seeds() {
  return {
      seed({0}, R"({"a":1,"b":{"c":1.5e3,"d":[true]}}|{"a":"2","b":{"c":12345678901234567890}})"),
      seed({2},
           R"({"op":"c","after":{"a":"x"}}|{"op":"u","after":{"a":"__debezium_unavailable_value"}}|null)")};
}

std::vector<Buffer> topic_connect_seeds() {
  return {seed({0}, R"({"schema":{"type":"struct","fields":[
    {"field":"d","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},
    {"field":"v","type":"struct","optional":true,"name":"io.debezium.data.VariableScaleDecimal"},
    {"field":"m","type":"map","keys":{"type":"int8"},"values":{"type":"array","items":
      {"type":"int64","name":"io.debezium.time.MicroTimestamp"}}}]},
    "payload":{"d":"/w==","v":{"scale":2,"value":"Bw=="},"m":[[1,[2]]]}})"),
          seed({1}, R"({"schema":{"type":"int16"},"payload":1}|{"schema":{"type":"int64"},"payload":2})")};
}

std::vector<Buffer> topic_json_schema_seeds() {
  return {seed({0}, R"({"type":"object","required":["n"],"properties":{"n":{"type":["integer","null"]},
    "s":{"oneOf":[{"type":"null"},{"$ref":"#"}]},"e":{"enum":["a"]},
    "l":{"type":"array","items":{"type":"string","format":"date"}}}}|{"n":1,"s":{},"l":["2024-02-29"],"x":2})"),
          seed({2}, R"({"properties":{"op":{"type":"string"},"after":{"properties":{"a":{}}}}}|
    {"op":"c","after":{"a":1,"b":2}})")};
}

std::vector<Buffer> topic_avro_seeds() {
  return {seed({0}, R"({"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]},
    {"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":40,"scale":2}},
    {"name":"a","type":{"type":"array","items":{"type":"long","logicalType":"timestamp-nanos"}}},
    {"name":"m","type":{"type":"map","values":["float",{"type":"enum","name":"E","symbols":["A"]}]}}]}|)"
                    "\0\2x\2\4\0\2\2k\2\0\0"sv)};
}

std::vector<Buffer> topic_protobuf_seeds() {
  return {seed({0}, R"(syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message M { uint64 u = 1; M m = 2; repeated sint32 r = 3; map<string, M> k = 4;
      oneof o { google.protobuf.Timestamp t = 5; float f = 6; } }|)"
                    "\0\x08\1\x12\0\x1a\2\1\2\x22\3\x0a\1k\x2a\2\x08\1"sv)};
}

}  // namespace strom::fuzz

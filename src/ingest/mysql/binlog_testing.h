// Binlog events and a catalog for unit tests and fuzz seeds. Process tests cover what real servers write.
#pragma once

#include "base/endian.h"
#include "ingest/mysql/binlog_decoder.h"

namespace strom::ingest::mysql {

// Selects the database `d`. Collation 63 is binary, 54 is UTF-16, and all others are UTF-8.
class FakeCatalog final : public Catalog {
 public:
  Result<Charset*> charset(uint64_t collation) override {
    if (collation == 63) return &binary_;
    return collation == 54 ? &utf16_ : &utf8_;
  }
  Result<SourceName> normalize(SourceName name) override { return name; }
  bool selects(const SourceName& name) const override { return name.schema == "d"; }
  std::vector<SourceName> known_tables(const std::string& database) const override {
    return {{database, "t"}};
  }
  Result<std::vector<CatalogColumn>> columns(const SourceName& /*name*/) override {
    return std::vector<CatalogColumn>{{{"v", ColumnKind::kInet6}, "inet6"}};
  }
  bool covers(const std::string& database) const override { return database == "d"; }
  const model::PipelineRules& rules() const override { return pipeline_rules; }
  bool had_same_columns(const SourceName& /*name*/, LogPosition /*position*/) const override { return true; }
  bool uses_other_key(const SourceName& /*name*/) const override { return false; }
  bool misses_cascades() const override { return true; }
  Result<std::span<const ForeignKey>> cascading_keys(const SourceName& parent) override {
    return std::span<const ForeignKey>(keys[parent]);
  }
  Result<TableTraits> traits(const SourceName& name) override {
    return TableTraits{name.table == "view", name.table == "triggered"};
  }
  LogPosition dependencies_read_at() const override { return log_position(2, 0); }
  void forget_dependencies(const std::vector<SourceName>& /*tables*/) override {}

  model::PipelineRules pipeline_rules;
  std::map<SourceName, std::vector<ForeignKey>> keys;  // by parent

 private:
  Charset binary_{"binary"}, utf16_{"utf16"}, utf8_{"utf8mb4"};
};

struct TestEvent {
  EventType type;
  Buffer body = {};

  Buffer framed(uint32_t end_offset, bool with_checksum = true) const {
    Buffer event(EventHeader::kBytes);
    append(event, body);
    const size_t checked = event.size();
    if (with_checksum) event.resize(checked + 4);
    event[4] = static_cast<uint8_t>(type);
    store_le<uint32_t>(&event[9], event.size());
    store_le(&event[13], end_offset);
    if (with_checksum) store_le(&event[checked], codec::crc32(ByteView(event).first(checked)));
    return event;
  }
};

// The column `v` of the table d.t (id TINYINT PRIMARY KEY, v) with one value. The first three are
// hexadecimal.
struct TestColumn {
  std::string type;      // with the length of its parameters, and those
  std::string metadata;  // its optional fields
  std::string value;
  std::string expected = {};  // the debug_text(), or the text of an invalid value
};

inline std::vector<TestColumn> test_columns() {
  return {
      {"0900", "010100", "000080", "-8388608"},
      {"0800", "010140", "ffffffffffffffff", "18446744073709551615"},
      {"f6020402", "", "73dd", "-12.34"},
      {"10020101", "", "0101", "257"},
      {"0a00", "", "000000", "0000-00-00"},
      {"130102", "", "7fffffff", "-00:00:00.01"},
      {"110102", "", "0000000000", "0000-00-00 00:00:00.00"},
      {"fe02fe03", "02013f", "0161", "x'610000'"},
      {"0f022000", "030136", "04d83dde42", "\"🙂\""},
      {"fc0101", "02012d", "01ff", "_utf8mb4 X'ff'"},
      {"fe02f701", "0a012d06050201610162", "02", "\"b\""},
      {"fe02f801", "0a012d05050201610162", "03", "\"a,b\""},
      {"f50101", "", "080201000700050700", "\"[7]\""},
      {"8c0101", "02012d", "0589014b0400", "\"a\""},
      {"fe02fe10", "02013f", "022001", "\"2001::\""},
  };
}

inline TestEvent format_event() { return {EventType::kFormatDescription, {1}}; }

inline TestEvent query_event(std::string_view sql) {
  return {EventType::kQuery, from_hex("000000000000000001000000006400" + to_hex(as_bytes(sql)))};
}

inline TestEvent table_map_event(const TestColumn& column) {
  return {EventType::kTableMap,
          from_hex(fmt::format("07000000000000000164000174000201{}0204050269640176080100{}", column.type,
                               column.metadata))};
}

inline TestEvent insert_event(const TestColumn& column) {
  return {EventType::kWriteRowsV1, from_hex("070000000000000002030001" + column.value)};
}

// MySQL 9.6 wrote this for 8eb5f8e5-03ee-11f2-8104-02fc00000001:tag:1.
inline TestEvent tagged_gtid_event() {
  return {EventType::kTaggedGtid,
          from_hex("0272000000023902d502e103950306b90322c90305020804f1030000000204040606746167"
                   "08280a2c0c7f117840a6cf6306107d0412430f0b")};
}

// The column `v` is a TINYINT. `images` has the two bitmaps and the two rows.
inline std::vector<TestEvent> update_events(const std::string& images, const std::string& flags = "0000") {
  return {query_event("BEGIN"),
          table_map_event({"0100", "010100", ""}),
          {EventType::kUpdateRowsV1, from_hex("070000000000" + flags + "02" + images)},
          {EventType::kXid}};
}

inline std::vector<TestEvent> transaction_events(const TestColumn& column, size_t rows = 1) {
  std::vector<TestEvent> events{query_event("BEGIN"), table_map_event(column)};
  events.insert(events.end(), rows, insert_event(column));
  events.push_back({EventType::kXid});
  return events;
}

inline TestEvent payload_event(const std::vector<TestEvent>& events) {
  Buffer plain;
  for (const TestEvent& event : events) append(plain, event.framed(0, false));
  Buffer body(1);
  codec::compress(codec::Format::kZstd, plain, body, 1);
  return {EventType::kTransactionPayload, body};
}

}  // namespace strom::ingest::mysql

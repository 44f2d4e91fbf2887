#include "tests/fuzz/mysql_binlogs.h"

#include "ingest/mysql/binary_json.h"
#include "ingest/mysql/binlog_testing.h"
#include "ingest/mysql/row_builder.h"
#include "ingest/mysql/stored_history.h"

namespace strom::fuzz {
namespace {

namespace mysql = ingest::mysql;

Buffer binlog_seed(const std::vector<mysql::TestEvent>& events) {
  Buffer input{1};
  for (const auto& event : events)
    append(input, seed({static_cast<size_t>(event.type), event.body.size()}, event.body));
  return input;
}

}  // namespace

// Each event is a type, a length and a body. The target adds the header and the checksum.
void mysql_binlogs(ByteView input) {
  Choices choices(input);
  mysql::FakeCatalog catalog;
  catalog.keys[{"d", "t"}] = {{{"d", "t"}, {"v"}, {"id"}}};
  mysql::PendingDoubts pending;
  ingest::LogPosition position = mysql::log_position(1, mysql::kFirstEventOffset);
  mysql::BinlogDecoder decoder({.mariadb = choices.below(2) == 1}, catalog, pending, position);
  decoder.decode(mysql::format_event().framed(0)).value();
  Buffer bytes;
  for (uint32_t step = 1; step < 1000 && (decoder.has_more() || !choices.empty()); ++step) {
    if (!decoder.has_more()) {
      mysql::TestEvent event{mysql::EventType{choices.byte()}};
      append(event.body, choices.take(choices.byte()));
      bytes = event.framed(100 * step);
    }
    if (!(decoder.has_more() ? decoder.decode_more() : decoder.decode(bytes)).ok()) return;
    for (const ingest::SourceEvent& event : decoder.take_output()) {
      STROM_CHECK(event.position >= position, "a position descends");
      position = event.position;
      STROM_CHECK(!event.table || event.row.values.fields.size() == event.table->columns.size(),
                  "a row does not match its table");
    }
  }
}

std::vector<Buffer> mysql_binlog_seeds() {
  std::vector<Buffer> seeds{binlog_seed({mysql::query_event("ALTER TABLE t MODIFY v DECIMAL(4, 2)")})};
  seeds.push_back(binlog_seed(mysql::update_events("0303000105000205")));
  seeds.push_back(binlog_seed({mysql::tagged_gtid_event(), mysql::query_event("XA COMMIT X'78',X'',1")}));
  seeds.push_back(binlog_seed({mysql::query_event("UPDATE t, (SELECT ABS(a) FROM e.u) x SET v = 1")}));
  for (const auto& column : mysql::test_columns()) {
    seeds.push_back(binlog_seed(mysql::transaction_events(column)));
    seeds.push_back(binlog_seed({mysql::payload_event(mysql::transaction_events(column))}));
  }
  return seeds;
}

void mysql_values(ByteView input) {
  (void)mysql::binary_json_text(input);
  (void)mysql::classify_statement(as_text(input), {"d"});
  (void)mysql::parse_foreign_key_actions(as_text(input));
  mysql::Charset charset("utf16");
  for (uint8_t kind = 0; kind <= static_cast<uint8_t>(mysql::ColumnKind::kInet6); ++kind) {
    const mysql::Column column{
        .name = "v", .kind = mysql::ColumnKind{kind}, .size = 8, .scale = 3, .charset = &charset};
    mysql::RowBuilder row(1);
    if (!row.add_selected(column, mysql::target_type(column), as_text(input)).ok()) continue;
    const ingest::SourceRow built = std::move(row).finish();
    STROM_CHECK(built.values.fields.at(0).is_null() != built.invalid.empty(), "a value became null silently");
  }
}

std::vector<Buffer> mysql_value_seeds() {
  return {
      from_hex("0001000e000b0001000c0c00610162"),
      from_hex("0ff604040273dd"),
      from_hex("0b000000000000f03f"),
      seed({}, "2024-02-29 13:45:07.123"),
      seed({}, "-0012.500"),
      seed({}, "1:0:2:3:4:5:6:7"),
      seed({}, "/*!50100 ALTER TABLE `d`.t ADD c INT DEFAULT 'x', CHANGE a a FLOAT(7, 2), RENAME TO u */")};
}

void mysql_histories(ByteView input) {
  if (const auto set = mysql::GtidSet::parse(as_text(input)); set.ok()) {
    STROM_CHECK(mysql::GtidSet::parse(set->to_string()).value() == *set,
                "a GTID set changes when it is stored");
    STROM_CHECK(set->contains(set->without_former_origins()), "a GTID set lacks a part of itself");
  }
  if (const auto stored = mysql::StoredHistory::parse(std::string(as_text(input))); stored.ok())
    STROM_CHECK(mysql::StoredHistory::parse(stored->to_string()).ok(), "a stored history cannot be read");
}

std::vector<Buffer> mysql_history_seeds() {
  return {seed({}, "8eb5f8e5-03ee-11f2-8104-02fc00000001:1-29:31:tag:1"), seed({}, "0-1-17,\n0-2-5"),
          seed({}, R"(binlog-1 1 99 7 "binlog" "0-1-9" "0-1" 9 7 1 99 "0-1-9" 0 1 "78,,1" 5 0 1 "d" "t" 0)")};
}

}  // namespace strom::fuzz

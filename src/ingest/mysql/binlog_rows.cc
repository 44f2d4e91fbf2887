// The decoder's work on table maps and row events, and on the cascades that these may have started.
#include "base/strings.h"
#include "ingest/mysql/binlog_decoder.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kTableIdBytes = 6;
constexpr size_t kMaxCachedMaps = 4096;
constexpr uint64_t kRowsWithoutForeignKeyChecks = 0x02;
// MySQL 9.6 sets this unless innodb_native_foreign_keys is on.
constexpr uint64_t kRowsWithLoggedCascades = 0x10;

std::string read_terminated_name(ByteReader& reader) {
  std::string name(as_text(reader.take(reader.byte())));
  if (reader.byte() != 0) reader.fail();
  return name;
}

// Returns the names of the columns that no row of an update changes, in lower case.
Result<std::set<std::string>> untouched_columns(EventType type, ByteReader reader, const TableMap& map) {
  std::vector<bool> touched(map.columns.size());
  STROM_TRY(for_each_row_image(type, reader, map, [&](const RowImage& before, const RowImage& after) {
    for (size_t i = 0; i < after.size(); ++i)
      touched[i] = touched[i] || !after[i].logged || after[i] != before[i];
    return Status();
  }));
  std::set<std::string> names;
  for (size_t i = 0; i < touched.size(); ++i) {
    if (!touched[i]) names.insert(to_lower(map.columns[i].name));
  }
  return names;
}

}  // namespace

Status BinlogDecoder::on_table_map(ByteView body) {
  if (group_ != Group::kXa) group_ = Group::kTransaction;
  ByteReader reader(body);
  MappedTable& table = maps_[reader.little_endian(kTableIdBytes)];
  reader.take(2);  // These are flags.
  SourceName logged{read_terminated_name(reader), read_terminated_name(reader)};
  if (reader.failed()) return corrupt("table map");
  table.name = STROM_TRY(catalog_.normalize(std::move(logged)));
  if (skips_) return {};
  const auto cached = cached_maps_.find(table.name);
  table.selected = cached == cached_maps_.end() ? catalog_.selects(table.name) : cached->second.selected;
  table.definition.assign(reader.rest().begin(), reader.rest().end());
  return {};
}

Result<const TableMap*> BinlogDecoder::map_of(const MappedTable& table) {
  auto cached = cached_maps_.find(table.name);
  if (cached == cached_maps_.end() || cached->second.definition != table.definition) {
    TableMap map = STROM_TRY(parse_table_map(table.name, table.definition, dialect_, catalog_));
    if (cached_maps_.size() > kMaxCachedMaps) cached_maps_.clear();
    cached = cached_maps_.insert_or_assign(table.name, CachedMap{table, std::move(map)}).first;
  }
  return &cached->second.map;
}

Status BinlogDecoder::on_rows(EventType type, ByteView body) {
  ByteReader reader(body);
  const auto found = maps_.find(reader.little_endian(kTableIdBytes));
  const uint64_t flags = reader.little_endian(2);
  if (found == maps_.end()) {
    doubt_all("the binlog has rows without a table map");
    return {};
  }
  const MappedTable& table = found->second;
  if (!table.selected && row_change(type) != RowChange::kDelete) note_write(table.name);
  if (skips_) return {};
  if ((flags & (kRowsWithoutForeignKeyChecks | (dialect_.mariadb ? 0 : kRowsWithLoggedCascades))) == 0)
    STROM_TRY(find_cascades(type, reader, table));
  if (!table.selected) return {};
  Status decoded = decode_rows(type, reader, table);
  if (decoded.code() != kTableBroken && decoded.code() != ErrorCode::kCorruptMessage) return decoded;
  doubt_at_commit(table.name, decoded.error().message);
  return {};
}

Status BinlogDecoder::decode_rows(EventType type, ByteReader reader, const MappedTable& table) {
  if (group_ == Group::kXa) return Error{kTableBroken, std::string(kXaReason)};
  const TableMap& map = *STROM_TRY(map_of(table));
  const RowChange change = row_change(type);
  if (map.append_only && change != RowChange::kInsert) {
    doubt_at_commit(table.name, "rows were updated or deleted", Doubt::Kind::kIgnoredChange);
    return {};
  }
  changed_[table.name] = has_savepoint_;
  return for_each_row_image(type, reader, map, [&](const RowImage& before, RowImage& image) -> Status {
    if (change == RowChange::kUpdate) return emit_update(map, before, image);
    const ImagePart part = change == RowChange::kDelete ? ImagePart::kKey : ImagePart::kWholeRow;
    STROM_TRY(expect_columns(map, image, part));
    SourceRow row = STROM_TRY(decode_row_image(map, image, part));
    emit({.kind = change == RowChange::kDelete ? SourceEvent::Kind::kDelete : SourceEvent::Kind::kUpsert,
          .table = map.table,
          .row = std::move(row)});
    return {};
  });
}

Status BinlogDecoder::emit_update(const TableMap& map, const RowImage& before, RowImage& after) {
  STROM_TRY(expect_columns(map, before, ImagePart::kKey));
  bool same_key = true;
  for (size_t i = 0; i < after.size(); ++i) {
    const LogColumn& column = map.columns[i];
    if (!after[i].logged) {
      after[i] = before[i];
      // The value may still have changed: MariaDB 11.8 omits generated columns even from full images.
      if (!column.hidden && !column.excluded) doubt_at_commit(map.table->name, omission_reason(column));
    }
    if (column.in_key && after[i] != before[i]) same_key = false;
  }
  SourceEvent event{.kind = SourceEvent::Kind::kUpsert, .table = map.table};
  event.before = STROM_TRY(decode_row_image(map, before, ImagePart::kKey));
  event.row = STROM_TRY(decode_row_image(map, after, ImagePart::kWholeRow));
  if (same_key && !map.table->key.empty()) event.row.unchanged = omitted_columns(map, after);
  emit(std::move(event));
  return {};
}

Status BinlogDecoder::find_cascades(EventType type, ByteReader reader, const MappedTable& table) {
  if (row_change(type) == RowChange::kInsert) return {};
  const auto keys = STROM_TRY(catalog_.cascading_keys(table.name));
  ParentChange change{.deletes = !keys.empty() && row_change(type) == RowChange::kDelete};
  for (const ForeignKey& key : keys) {
    if (!change.deletes && key.actions.update_updates)
      change.updated_columns.insert(key.referenced.begin(), key.referenced.end());
  }
  if (!change.updated_columns.empty()) {
    // If the rows cannot be decoded, every column counts as updated.
    const auto map = map_of(table);
    const auto untouched = map.ok() ? untouched_columns(type, reader, **map) : map.error();
    if (untouched.ok())
      std::erase_if(change.updated_columns,
                    [&](const std::string& name) { return untouched->contains(name); });
  }
  if (!change.deletes && change.updated_columns.empty()) return {};
  return doubt_descendants(
      table.name, std::move(change),
      fmt::format("a change of {} may have cascaded, which the binlog omits", table.name.to_string()));
}

Status BinlogDecoder::doubt_descendants(const SourceName& parent, ParentChange change,
                                        std::string_view reason) {
  const auto targets = STROM_TRY(cascade_targets(catalog_, parent, std::move(change)));
  for (const SourceName& name : targets) {
    if (catalog_.selects(name)) doubt_at_commit(name, reason, Doubt::Kind::kCascade);
  }
  return {};
}

}  // namespace strom::ingest::mysql

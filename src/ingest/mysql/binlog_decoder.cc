#include "ingest/mysql/binlog_decoder.h"

#include "base/contains.h"
#include "base/endian.h"
#include "base/strings.h"
#include "ingest/mysql/compression.h"
#include "ingest/mysql/row_builder.h"
#include "ingest/mysql/row_image.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kChecksumBytes = 4;
constexpr uint8_t kChecksumCrc32 = 1;
constexpr size_t kTableIdBytes = 6;
constexpr size_t kMaxCachedMaps = 4096;

constexpr size_t kGtidFlagsOffset = 12;
constexpr uint8_t kGtidStandalone = 0x01;
constexpr uint8_t kGtidPreparedXa = 0x40;

constexpr EventType kEventsWithoutChanges[] = {
    EventType::kStop,
    EventType::kIntVariable,
    EventType::kAppendBlock,
    EventType::kDeleteFile,
    EventType::kRandomSeed,
    EventType::kUserVariable,
    EventType::kFormatDescription,
    EventType::kBeginLoad,
    EventType::kRowsQuery,
    EventType::kPreviousGtids,
    EventType::kTransactionContext,
    EventType::kViewChange,
    EventType::kAnnotateRows,
    EventType::kBinlogCheckpoint,
    EventType::kGtidList,
    EventType::kStartEncryption,
};

std::string read_terminated_name(ByteReader& reader) {
  std::string name(as_text(reader.take(reader.byte())));
  if (reader.byte() != 0) reader.fail();
  return name;
}

}  // namespace

Status BinlogDecoder::decode(ByteView event) {
  STROM_CHECK(!has_more(), "a compressed transaction was not decoded to its end");
  const EventHeader header = STROM_TRY(EventHeader::parse(event));
  if (header.size != event.size()) return corrupt("event length");
  if (header.type == EventType::kHeartbeat || header.type == EventType::kHeartbeatV2) return {};
  ByteView body = event.subspan(EventHeader::kBytes);
  if (header.type == EventType::kFormatDescription) {
    if (body.size() <= kChecksumBytes) return corrupt("format description");
    has_checksums_ = body[body.size() - kChecksumBytes - 1] == kChecksumCrc32;
  } else if (!has_checksums_.has_value()) {
    // The server first repeats the position that was requested.
    return header.type == EventType::kRotate ? Status() : corrupt("first event");
  } else if (*has_checksums_ && header.type != EventType::kStartEncryption) {
    const size_t checked = event.size() - kChecksumBytes;
    if (body.size() < kChecksumBytes ||
        codec::crc32(event.first(checked)) != load_le<uint32_t>(&event[checked])) {
      return corrupt("event (checksum mismatch)");
    }
    body = body.first(body.size() - kChecksumBytes);
  }
  if (header.type == EventType::kRotate) return on_rotate(body);

  // Since MariaDB 11.4, the events between a transaction's first and last have no offset.
  const uint32_t end_offset =
      in_transaction() && header.end_offset == 0 ? offset_of(read_to_) + header.size : header.end_offset;
  // A huge transaction can take a file past 4 GiB, where no stream can start. A new file follows it at once.
  if (in_transaction() && end_offset < offset_of(read_to_)) offset_wrapped_ = true;
  read_to_ = std::max(read_to_, log_position(file_of(read_to_), end_offset));
  event_seconds_ = header.seconds;
  if (header.type == EventType::kTransactionPayload) {
    payload_.emplace(STROM_TRY(compressed_payload(body)));
    return {};
  }
  STROM_TRY(dispatch(header, body));
  emit_boundary();
  return {};
}

Status BinlogDecoder::decode_more() {
  Buffer event;
  if (!payload_->read(EventHeader::kBytes, event)) return corrupt("compressed transaction");
  if (event.empty()) {
    payload_.reset();
    if (in_transaction()) return corrupt("compressed transaction");
    emit_boundary();
    return {};
  }
  const EventHeader header = STROM_TRY(EventHeader::parse(event));
  if (!payload_->read(header.size - EventHeader::kBytes, event) || event.size() != header.size)
    return corrupt("compressed transaction");
  return dispatch(header, ByteView(event).subspan(EventHeader::kBytes));
}

std::vector<SourceEvent> BinlogDecoder::take_output() {
  output_bytes_ = 0;
  return std::exchange(output_, {});
}

Status BinlogDecoder::dispatch(const EventHeader& header, ByteView body) {
  using enum EventType;
  switch (header.type) {
    case kGtid:
    case kAnonymousGtid:
    case kTaggedGtid:
      begin_group(Group::kStatement);
      break;
    case kMariaDbGtid:
      if (body.size() <= kGtidFlagsOffset) return corrupt("GTID event");
      begin_group((body[kGtidFlagsOffset] & kGtidStandalone) != 0 ? Group::kStatement : Group::kTransaction);
      if ((body[kGtidFlagsOffset] & kGtidPreparedXa) != 0) group_ = Group::kXa;
      break;
    case kXid:
    case kXaPrepare:
      end_group();
      break;
    case kQuery:
    case kCompressedQuery:
      return on_query(header.type, body);
    case kTableMap:
      return on_table_map(body);
    case kWriteRowsV1:
    case kUpdateRowsV1:
    case kDeleteRowsV1:
    case kWriteRows:
    case kUpdateRows:
    case kDeleteRows:
    case kPartialUpdateRows:
    case kCompressedWriteRows:
    case kCompressedUpdateRows:
    case kCompressedDeleteRows:
      return on_rows(header.type, body);
    case kExecuteLoad:
      break_all(std::string(kStatementFormatReason));
      break;
    case kIncident:
      break_all("the source logged an incident, so its binlog lacks some changes");
      if (group_ == Group::kStatement) end_group();
      break;
    default:
      if ((header.flags & EventHeader::kIgnorable) == 0 && !contains(kEventsWithoutChanges, header.type)) {
        break_all(fmt::format("the binlog has an event of type {}, which is not supported",
                              static_cast<int>(header.type)));
      }
  }
  return {};
}

Status BinlogDecoder::on_rotate(ByteView body) {
  ByteReader reader(body);
  reader.take(8);  // This is the offset in the next file.
  const uint32_t file = STROM_TRY(file_number(as_text(reader.rest())));
  const LogPosition start = log_position(file, kFirstEventOffset);
  if (start < read_to_ || file - file_of(read_to_) > 1) {
    return make_error(kHistoryLost, "binlog file {} follows file {}, so the binlog was reset or lacks a file",
                      file, file_of(read_to_));
  }
  begin_group(Group::kNone);
  read_to_ = start;
  offset_wrapped_ = false;
  return {};
}

Status BinlogDecoder::on_table_map(ByteView body) {
  if (group_ != Group::kXa) group_ = Group::kTransaction;
  ByteReader reader(body);
  auto& map = maps_[reader.little_endian(kTableIdBytes)];
  map = nullptr;
  reader.take(2);  // These are flags.
  SourceName logged{read_terminated_name(reader), read_terminated_name(reader)};
  if (reader.failed()) return corrupt("table map");
  const SourceName name = STROM_TRY(catalog_.normalize(std::move(logged)));
  if (!cached_maps_.contains(name) && !catalog_.selects(name)) return {};

  if (cached_maps_.size() > kMaxCachedMaps) cached_maps_.clear();
  CachedMap& cached = cached_maps_[name];
  const ByteView definition = reader.rest();
  if (!cached.map || !std::ranges::equal(cached.definition, definition)) {
    auto parsed = parse_table_map(name, definition, dialect_, catalog_);
    if (!parsed.ok()) return break_on_error(name, parsed.error());
    cached = {Buffer(definition.begin(), definition.end()),
              std::make_shared<const TableMap>(std::move(*parsed))};
  }
  map = cached.map;
  return {};
}

Status BinlogDecoder::on_rows(EventType type, ByteView body) {
  ByteReader reader(body);
  const auto found = maps_.find(reader.little_endian(kTableIdBytes));
  reader.take(2);  // These are flags.
  if (found == maps_.end()) break_all("the binlog has rows without a table map");
  if (found == maps_.end() || !found->second) return {};
  const SourceName& name = found->second->table->name;
  if (group_ == Group::kXa) {
    break_table(name, "the source table was changed in an XA transaction, which is not supported");
  } else if (type == EventType::kPartialUpdateRows) {
    break_table(name, "a JSON update was logged in part; set binlog_row_value_options='' in every session");
  } else {
    changed_[name] = has_savepoint_;
    const Status decoded = decode_rows(type, reader, *found->second);
    if (!decoded.ok()) return break_on_error(name, decoded.error());
  }
  return {};
}

Status BinlogDecoder::decode_rows(EventType type, ByteReader reader, const TableMap& map) {
  using enum EventType;
  const bool updates = type == kUpdateRowsV1 || type == kUpdateRows || type == kCompressedUpdateRows;
  const bool deletes = type == kDeleteRowsV1 || type == kDeleteRows || type == kCompressedDeleteRows;
  // Version 2 has extra data, whose length includes its own two bytes.
  if (type >= kWriteRows && type <= kDeleteRows) reader.take(reader.little_endian(2) - 2);
  if (reader.packed() != map.columns.size()) reader.fail();
  const size_t bitmap_bytes = (map.columns.size() + 7) / 8;
  const ByteView present_before = reader.take(updates ? bitmap_bytes : 0);
  const ByteView present = reader.take(bitmap_bytes);
  if (reader.failed()) return corrupt("row event");
  RawBuffer inflated;
  if (type >= kCompressedWriteRows) reader = ByteReader(STROM_TRY(inflate_block(reader.rest(), inflated)));
  // An event has at least one row, although a minimal image of only defaults has no bytes.
  do {
    SourceEvent event{.kind = deletes ? SourceEvent::Kind::kDelete : SourceEvent::Kind::kUpsert,
                      .table = map.table};
    if (updates) event.before = STROM_TRY(read_row_image(reader, map, present_before, ImagePart::kKey));
    event.row =
        STROM_TRY(read_row_image(reader, map, present, deletes ? ImagePart::kKey : ImagePart::kWholeRow));
    emit(std::move(event));
  } while (!reader.empty());
  return {};
}

Status BinlogDecoder::on_query(EventType type, ByteView body) {
  const QueryEvent query = STROM_TRY(QueryEvent::parse(type, body));
  const StatementContext context{query.database, query.sql_mode, dialect_};
  // A client's statement is in its character set, but one that the server generates for it is in UTF-8.
  if (query.collation != 0 && std::ranges::any_of(query.sql, [](unsigned char c) { return c >= 0x80; })) {
    Charset* charset = STROM_TRY(catalog_.charset(query.collation));
    const auto converted = STROM_TRY(charset->to_utf8(query.sql));
    if (converted && *converted != query.sql) STROM_TRY(apply(classify_statement(*converted, context)));
  }
  STROM_TRY(apply(classify_statement(query.sql, context)));
  if (group_ == Group::kStatement) end_group();
  return {};
}

Status BinlogDecoder::apply(const Statement& statement) {
  using enum Statement::Kind;
  switch (statement.kind) {
    case kHarmless:
      break;
    case kBegin:
      begin_group(Group::kTransaction);
      break;
    case kBeginXa:
      begin_group(Group::kXa);
      break;
    case kCommit:
      end_group();
      break;
    case kRollback:
      begin_group(Group::kNone);
      break;
    case kSavepoint:
      has_savepoint_ = true;
      break;
    case kRollbackToSavepoint:
      break_rolled_back(has_savepoint_);
      break;
    case kBreaksAll:
      break_all(statement.reason);
      break;
    case kBreaksDatabase: {
      const SourceName database = STROM_TRY(catalog_.normalize(statement.tables.front()));
      for (const SourceName& name : catalog_.known_tables(database.schema))
        break_table(name, statement.reason);
      break;
    }
    case kAltersTable:
    case kBreaksTables:
      for (const SourceName& written : statement.tables) {
        const SourceName name = STROM_TRY(catalog_.normalize(written));
        if (catalog_.selects(name)) STROM_TRY(apply_to_table(statement, name));
      }
  }
  return {};
}

Status BinlogDecoder::apply_to_table(const Statement& statement, const SourceName& name) {
  cached_maps_.erase(name);
  if (statement.kind == Statement::Kind::kBreaksTables) break_table(name, statement.reason);
  if (statement.retyped.empty()) return {};
  // The driver compares the present type with the last one that it saw, and so misses a type in between.
  const auto present = STROM_TRY(catalog_.columns(name));
  for (const auto& [retyped, shape] : statement.retyped) {
    for (const CatalogColumn& column : present) {
      if (to_upper(column.name) != to_upper(retyped) || shape_of(column) == shape) continue;
      break_table(
          name,
          fmt::format("column {} had another type before it became {}, which may have changed its values",
                      column.name, column.declared_type));
    }
  }
  return {};
}

// A group that is still open was not committed.
void BinlogDecoder::begin_group(Group group) {
  break_rolled_back(false);
  end_group();
  group_ = group;
}

void BinlogDecoder::end_group() {
  group_ = Group::kNone;
  has_savepoint_ = false;
  maps_.clear();
  changed_.clear();
}

void BinlogDecoder::emit(SourceEvent event) {
  event.position = boundary_;
  output_bytes_ +=
      sizeof(event) + decoded_bytes(event.row) + (event.before ? decoded_bytes(*event.before) : 0);
  output_.push_back(std::move(event));
}

void BinlogDecoder::emit_boundary() {
  if (in_transaction() || offset_wrapped_ || read_to_ == boundary_) return;
  boundary_ = read_to_;
  emit({.kind = SourceEvent::Kind::kBoundary, .commit_ms = int64_t{event_seconds_} * 1000});
}

void BinlogDecoder::break_table(const SourceName& name, std::string reason) {
  cached_maps_.erase(name);
  emit({.kind = SourceEvent::Kind::kBreak,
        .table = std::make_shared<const SourceTable>(SourceTable{.name = name, .id = quote_table(name)}),
        .reason = std::move(reason)});
}

void BinlogDecoder::break_all(std::string reason) {
  emit({.kind = SourceEvent::Kind::kBreak, .reason = std::move(reason)});
}

void BinlogDecoder::break_rolled_back(bool only_after_savepoint) {
  for (const auto& [name, after_savepoint] : changed_) {
    if (only_after_savepoint && !after_savepoint) continue;
    break_table(name,
                "the source logged changes and then rolled them back, which happens in a crash, or if a "
                "transaction also uses a temporary or non-transactional table");
  }
}

Status BinlogDecoder::break_on_error(const SourceName& name, const Error& error) {
  if (error.code != kTableBroken && error.code != ErrorCode::kCorruptMessage) return error;
  break_table(name, error.message);
  return {};
}

}  // namespace strom::ingest::mysql

#include "ingest/mysql/event.h"

#include "ingest/mysql/compression.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

enum class SessionVariable : uint8_t {
  kFlags = 0,
  kSqlMode = 1,
  kAutoIncrement = 3,
  kCharsets = 4,
  kTimeZone = 5,
  kCatalog = 6,
  kLocale = 7,
  kDatabaseCharset = 8,
  kUpdatedTables = 9,
  kAccessedDatabases = 12,
};

std::vector<std::string> read_accessed_databases(ByteReader reader) {
  constexpr size_t kMaxListed = 16;
  const size_t count = reader.byte();
  std::vector<std::string> names(count > kMaxListed ? 0 : count);
  for (std::string& name : names) {
    while (const uint8_t next = reader.byte()) name += static_cast<char>(next);
    if (name.empty() || reader.failed()) return {};
  }
  return names;
}

// The variables have no lengths, but both servers write these before any other.
void read_session_variables(ByteReader variables, QueryEvent& query) {
  while (!variables.empty()) {
    switch (SessionVariable{variables.byte()}) {
      case SessionVariable::kFlags:
      case SessionVariable::kAutoIncrement:
        variables.take(4);
        break;
      case SessionVariable::kSqlMode:
        query.sql_mode = variables.little_endian(8);
        break;
      case SessionVariable::kTimeZone:
      case SessionVariable::kCatalog:
        variables.take(variables.byte());
        break;
      case SessionVariable::kCharsets:
        query.collation = variables.little_endian(2);
        variables.take(4);  // These are the collations of the connection and the server.
        break;
      case SessionVariable::kLocale:
      case SessionVariable::kDatabaseCharset:
        variables.take(2);
        break;
      case SessionVariable::kUpdatedTables:
        variables.take(8);
        break;
      case SessionVariable::kAccessedDatabases:
        query.accessed_databases = read_accessed_databases(variables);
        return;
      default:
        return;
    }
  }
}

}  // namespace

Result<EventHeader> EventHeader::parse(ByteView event) {
  ByteReader reader(event);
  EventHeader header;
  header.seconds = reader.little_endian(4);
  header.type = EventType{reader.byte()};
  header.server_id = reader.little_endian(4);
  header.size = reader.little_endian(4);
  header.end_offset = reader.little_endian(4);
  header.flags = reader.little_endian(2);
  if (reader.failed() || header.size < kBytes || header.size > kMaxEventBytes) return corrupt("event header");
  return header;
}

Result<uint32_t> file_number(std::string_view name) {
  const auto number = parse_number<uint32_t>(name.substr(name.rfind('.') + 1));
  if (!number) return corrupt("file name");
  return *number;
}

Result<LogPosition> parse_position(std::string_view file, std::string_view offset) {
  return log_position(STROM_TRY(file_number(file)),
                      std::min<uint64_t>(parse_number<uint64_t>(offset).value_or(0), UINT32_MAX));
}

Result<QueryEvent> QueryEvent::parse(EventType type, ByteView body) {
  ByteReader reader(body);
  QueryEvent query;
  reader.take(8);  // These are the thread ID and the duration.
  const size_t database_bytes = reader.byte();
  reader.take(2);  // This is the error code.
  read_session_variables(ByteReader(reader.take(reader.little_endian(2))), query);
  query.database = as_text(reader.take(database_bytes));
  if (reader.byte() != 0 || reader.failed()) return corrupt("query event");
  ByteView sql = reader.rest();
  RawBuffer inflated;
  if (type == EventType::kCompressedQuery) sql = STROM_TRY(inflate_block(sql, inflated));
  query.sql = as_text(sql);
  return query;
}

Result<ByteView> compressed_payload(ByteView body) {
  constexpr uint64_t kAlgorithmField = 2;
  constexpr uint64_t kZstd = 0;
  ByteReader reader(body);
  while (const uint64_t field = reader.packed()) {
    ByteReader value(reader.packed_bytes());
    if (field == kAlgorithmField && value.packed() != kZstd) reader.fail();
  }
  if (reader.failed()) return corrupt("compressed transaction");
  return reader.rest();
}

}  // namespace strom::ingest::mysql

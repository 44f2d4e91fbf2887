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
  kCatalog = 6
};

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
      case SessionVariable::kCatalog:
        variables.take(variables.byte());
        break;
      case SessionVariable::kCharsets:
        query.collation = variables.little_endian(2);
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
  reader.take(4);  // This is the ID of the originating server.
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

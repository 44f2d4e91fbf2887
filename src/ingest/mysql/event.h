// The framing of binlog events, and positions in the binlog. Pure.
#pragma once

#include "ingest/mysql/byte_reader.h"
#include "ingest/source.h"

namespace strom::ingest::mysql {

// The codes from 160 on are MariaDB's.
enum class EventType : uint8_t {
  kQuery = 2,
  kStop = 3,
  kRotate = 4,
  kIntVariable = 5,
  kAppendBlock = 9,
  kDeleteFile = 11,
  kRandomSeed = 13,
  kUserVariable = 14,
  kFormatDescription = 15,
  kXid = 16,
  kBeginLoad = 17,
  kExecuteLoad = 18,
  kTableMap = 19,
  kWriteRowsV1 = 23,
  kUpdateRowsV1 = 24,
  kDeleteRowsV1 = 25,
  kIncident = 26,
  kHeartbeat = 27,
  kRowsQuery = 29,
  kWriteRows = 30,
  kUpdateRows = 31,
  kDeleteRows = 32,
  kGtid = 33,
  kAnonymousGtid = 34,
  kPreviousGtids = 35,
  kTransactionContext = 36,
  kViewChange = 37,
  kXaPrepare = 38,
  kPartialUpdateRows = 39,
  kTransactionPayload = 40,
  kHeartbeatV2 = 41,
  kTaggedGtid = 42,
  kAnnotateRows = 160,
  kBinlogCheckpoint = 161,
  kMariaDbGtid = 162,
  kGtidList = 163,
  kStartEncryption = 164,
  kCompressedQuery = 165,
  kCompressedWriteRows = 166,
  kCompressedUpdateRows = 167,
  kCompressedDeleteRows = 168,
};

struct EventHeader {
  static constexpr size_t kBytes = 19;
  static constexpr uint16_t kIgnorable = 0x80;

  uint32_t seconds = 0;  // since the epoch
  EventType type = EventType::kHeartbeat;
  uint32_t server_id = 0;   // where the transaction first ran
  uint32_t size = 0;        // with the header and the checksum
  uint32_t end_offset = 0;  // in its file, modulo 2^32; 0 if the event is not at this place in the file
  uint16_t flags = 0;

  static Result<EventHeader> parse(ByteView event);
};

inline constexpr uint32_t kFirstEventOffset = 4;

inline LogPosition log_position(uint32_t file, uint32_t offset) { return LogPosition{file} << 32 | offset; }
inline uint32_t file_of(LogPosition position) { return static_cast<uint32_t>(position >> 32); }
inline uint32_t offset_of(LogPosition position) { return static_cast<uint32_t>(position); }
// Returns 12 for "binlog.000012".
Result<uint32_t> file_number(std::string_view name);
// Takes the cells of a query. An offset past 4 GiB becomes UINT32_MAX.
Result<LogPosition> parse_position(std::string_view file, std::string_view offset);

struct QueryEvent {
  std::string database;
  std::string sql;
  uint64_t sql_mode = 0;
  uint64_t collation = 0;  // of `sql`; 0 if unknown
  // MySQL lists them, including those of triggers and functions, unless foreign keys are involved.
  std::vector<std::string> accessed_databases;

  static Result<QueryEvent> parse(EventType type, ByteView body);
};

// Returns the zstd stream in the body of a kTransactionPayload.
Result<ByteView> compressed_payload(ByteView body);

}  // namespace strom::ingest::mysql

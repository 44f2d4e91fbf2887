// BinlogDecoder: turns the events that a server sends to a replica into SourceEvents. It keeps no rows, so
// its memory does not depend on the size of a transaction. Pure, apart from the Catalog.
#pragma once

#include <map>

#include "codec/compression.h"
#include "ingest/mysql/event.h"
#include "ingest/mysql/statement.h"
#include "ingest/mysql/table_map.h"

namespace strom::ingest::mysql {

// A change that cannot be followed becomes a kBreak. After an error, the decoder must not be used again.
class BinlogDecoder {
 public:
  // The stream starts at `from`, which is between two transactions.
  BinlogDecoder(const Dialect& dialect, Catalog& catalog, LogPosition from)
      : dialect_(dialect), catalog_(catalog), boundary_(from), read_to_(from) {}

  // Decodes the next event. While has_more(), its bytes must stay valid and only decode_more() may follow.
  Status decode(ByteView event);
  bool has_more() const { return payload_.has_value(); }
  // Decodes the next event inside a compressed transaction.
  Status decode_more();

  bool in_transaction() const { return group_ != Group::kNone; }
  LogPosition boundary() const { return boundary_; }
  size_t output_bytes() const { return output_bytes_; }
  std::vector<SourceEvent> take_output();

 private:
  // kStatement follows a GTID, and ends with the next statement unless that begins a transaction.
  enum class Group : uint8_t { kNone, kStatement, kTransaction, kXa };
  struct CachedMap {
    Buffer definition;
    std::shared_ptr<const TableMap> map;
  };

  Status dispatch(const EventHeader& header, ByteView body);
  Status on_rotate(ByteView body);
  Status on_table_map(ByteView body);
  Status on_rows(EventType type, ByteView body);
  Status decode_rows(EventType type, ByteReader reader, const TableMap& map);
  Status on_query(EventType type, ByteView body);
  Status apply(const Statement& statement);
  Status apply_to_table(const Statement& statement, const SourceName& name);

  void begin_group(Group group);
  void end_group();
  void emit(SourceEvent event);
  void emit_boundary();
  void break_table(const SourceName& name, std::string reason);
  void break_all(std::string reason);
  void break_rolled_back(bool only_after_savepoint);
  // Turns an error in a table's own events into a kBreak, and returns any other.
  Status break_on_error(const SourceName& name, const Error& error);

  Dialect dialect_;
  Catalog& catalog_;
  LogPosition boundary_;
  LogPosition read_to_;
  bool offset_wrapped_ = false;
  std::optional<bool> has_checksums_;  // unknown until the first format description
  uint32_t event_seconds_ = 0;
  std::map<SourceName, CachedMap> cached_maps_;

  Group group_ = Group::kNone;
  bool has_savepoint_ = false;
  std::map<uint64_t, std::shared_ptr<const TableMap>> maps_;  // by table ID; null if its rows are skipped
  std::map<SourceName, bool> changed_;                        // true if changed after a savepoint
  std::optional<codec::ZstdReader> payload_;

  std::vector<SourceEvent> output_;
  size_t output_bytes_ = 0;
};

}  // namespace strom::ingest::mysql

// BinlogDecoder: turns the events that a server sends to a replica into SourceEvents. It keeps no rows, so
// its memory does not depend on the size of a transaction. Pure, apart from the Catalog.
#pragma once

#include <map>

#include "codec/compression.h"
#include "ingest/mysql/cascades.h"
#include "ingest/mysql/gtid.h"
#include "ingest/mysql/pending_doubts.h"
#include "ingest/mysql/row_image.h"
#include "ingest/mysql/statement.h"

namespace strom::ingest::mysql {

// A change that cannot be followed becomes a kDoubt. After an error, the decoder must not be used again.
class BinlogDecoder {
 public:
  // The stream starts at `from`, which is between two transactions.
  BinlogDecoder(const Dialect& dialect, Catalog& catalog, PendingDoubts& pending, LogPosition from)
      : dialect_(dialect), catalog_(catalog), pending_(pending), boundary_(from), read_to_(from) {}

  // From now on, these transactions give only their boundaries.
  void skip(GtidSet transactions) { skipped_ = std::move(transactions); }
  void skip_all() { skips_all_ = true; }
  // Decodes the next event. While has_more(), its bytes must stay valid and only decode_more() may follow.
  Status decode(ByteView event);
  bool has_more() const { return payload_.has_value(); }
  // Decodes the next event inside a compressed transaction.
  Status decode_more();

  bool in_transaction() const { return group_ != Group::kNone; }
  LogPosition boundary() const { return boundary_; }
  size_t output_bytes() const { return output_bytes_; }
  std::vector<SourceEvent> take_output();
  // These return what has ended since their last call. XIDs appear only if their commit raised a doubt.
  std::vector<LoggedTransaction> take_transactions() { return std::exchange(transactions_, {}); }
  std::vector<std::string> take_committed_xids() { return std::exchange(committed_xids_, {}); }
  // Returns the renames since the last call, including those of skipped transactions and unselected tables.
  std::vector<TableRename> take_table_renames() { return std::exchange(table_renames_, {}); }
  Gtid open_gtid() const { return open_ ? open_->gtid : Gtid(); }

 private:
  // kStatement follows a GTID, and ends with the next statement unless that begins a transaction.
  enum class Group : uint8_t { kNone, kStatement, kTransaction, kXa };
  struct MappedTable {
    SourceName name;
    bool selected = false;
    Buffer definition;
  };
  struct CachedMap : MappedTable {
    TableMap map;
  };
  static constexpr std::string_view kXaReason = "an XA transaction was committed";

  Status dispatch(const EventHeader& header, ByteView body);
  Status on_gtid(const EventHeader& header, ByteView body);
  void on_prepare(ByteView body);
  Status on_rotate(ByteView body);
  void begin_group(Group group);
  void end_group();
  void emit(SourceEvent event);
  void emit_boundary();
  // An empty name stands for all tables.
  void emit_doubt(const SourceName& name, Doubt doubt, std::vector<ColumnRename> renames = {});
  // The doubt follows all rows of the transaction, so that none of them overwrites its repair.
  void doubt_at_commit(const SourceName& name, std::string_view reason,
                       Doubt::Kind kind = Doubt::Kind::kUnlogged);
  void doubt_all(std::string_view reason) {
    note_write({});
    doubt_at_commit({}, reason);
  }
  void note_write(const SourceName& name) {
    table_renames_.push_back({name, {}, TableRename::Kind::kWritten, {}, boundary_});
  }
  void doubt_rolled_back(bool only_after_savepoint);

  // These are in binlog_rows.cc.
  Status on_table_map(ByteView body);
  // The result is valid until the next call.
  Result<const TableMap*> map_of(const MappedTable& table);
  Status on_rows(EventType type, ByteView body);
  // Fails with kTableBroken or kCorruptMessage if the table needs a repair instead.
  Status decode_rows(EventType type, ByteReader reader, const MappedTable& table);
  Status emit_update(const TableMap& map, const RowImage& before, RowImage& after);
  Status find_cascades(EventType type, ByteReader reader, const MappedTable& table);
  Status doubt_descendants(const SourceName& parent, ParentChange change, std::string_view reason);

  // These are in binlog_statements.cc.
  Status on_query(EventType type, ByteView body);
  Status apply(const Statement& statement, const QueryEvent& query);
  Status apply_definition(const Statement& statement);
  Status check_restated(const SourceName& name, const std::vector<RestatedColumn>& columns);
  Status apply_write(const Statement& statement, const QueryEvent& query);
  Result<bool> is_confined(const LoggedWrite& write);
  Status doubt_any_cascade(const SourceName& parent, std::string_view reason);

  Dialect dialect_;
  Catalog& catalog_;
  PendingDoubts& pending_;
  GtidSet skipped_;
  bool skips_all_ = false;
  LogPosition boundary_;
  LogPosition read_to_;
  bool offset_wrapped_ = false;
  std::optional<bool> has_checksums_;  // unknown until the first format description
  uint32_t event_seconds_ = 0;
  std::map<SourceName, CachedMap> cached_maps_;

  Group group_ = Group::kNone;
  bool has_savepoint_ = false;
  std::optional<LoggedTransaction> open_;
  bool skips_ = false;
  std::string xid_;
  std::map<std::pair<SourceName, Doubt::Kind>, std::string> doubts_;  // with their reasons
  std::map<uint64_t, MappedTable> maps_;                              // by table ID
  std::map<SourceName, bool> changed_;                                // true if changed after a savepoint
  std::optional<codec::ZstdReader> payload_;

  std::vector<SourceEvent> output_;
  size_t output_bytes_ = 0;
  std::vector<LoggedTransaction> transactions_;
  std::vector<std::string> committed_xids_;
  std::vector<TableRename> table_renames_;
};

}  // namespace strom::ingest::mysql

// Finds transactions in a server's binlog by their GTIDs, and renames of tables. Lives on: the driver's
// thread.
#pragma once

#include "ingest/mysql/binlog_decoder.h"
#include "ingest/mysql/binlog_files.h"
#include "ingest/mysql/catalog.h"

namespace strom::ingest::mysql {

// A search gives up if it would have to read more than this before the last file that it needs.
inline constexpr uint64_t kMaxSearchedBytes = uint64_t{2} << 30;

struct GtidPosition {
  LogPosition position = 0;
  GtidSet earlier = {};  // the transactions before it
};

// Returns the position that separates `ingested` from all other changes of selected tables. There is none if
// the two are interleaved, or the binlog lacks another transaction. `hint` is the result for a subset.
Result<std::optional<GtidPosition>> find_position(const BinlogFiles& files, Catalog& catalog,
                                                  const GtidSet& ingested, std::optional<GtidPosition> hint);

// Returns nothing if the binlog does not have the transaction.
Result<std::optional<LoggedTransaction>> find_transaction(const BinlogFiles& files, Catalog& catalog,
                                                          const Gtid& gtid);

// Takes the renames of tables that the decoder has read since `from`, unless earlier ones are unknown.
// Returns them in any case.
std::vector<TableRename> follow_renames(ExcludedTables& excluded, BinlogDecoder& decoder, LogPosition from);
// Finds those that queries show, but the stream has not reached. Returns false if some of the binlog is still
// unread after about a second.
Result<bool> scan_renames(ExcludedTables& excluded, BinlogFiles files, Catalog& catalog);

}  // namespace strom::ingest::mysql

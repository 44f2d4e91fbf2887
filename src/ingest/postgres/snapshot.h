// Snapshot: the rows of a table exactly as of one position in the WAL, on a connection of its own. A table
// without a key needs that, since a row that is both copied and streamed would appear twice. Blocking; one
// thread at a time.
#pragma once

#include "ingest/postgres/relation.h"

namespace strom::ingest::postgres {

class Snapshot {
 public:
  // Returns nothing if open transactions are in the way. `queries` names the server.
  static Result<std::optional<Snapshot>> open(Session& queries, const Relation& relation);

  const std::string& table_id() const { return relation_.table.id; }
  // The snapshot has the table's transactions that committed before this position, and no others.
  LogPosition position() const { return position_; }

  // Returns the next rows. All calls must ask for the same columns.
  Result<CopyPage> read_page(const SourceTable& table, size_t max_bytes);
  // Whether it must be closed, because it was abandoned or DDL waits for its lock. Writers queue after DDL.
  Result<bool> is_in_the_way(Session& queries) const;

 private:
  Snapshot(Session session, Relation relation)
      : session_(std::move(session)), relation_(std::move(relation)) {}
  Status take_under_lock();
  Status take_from_slot();

  Session session_;
  Relation relation_;
  LogPosition position_ = 0;
  std::string query_;  // It is empty before the first page.
  std::chrono::steady_clock::time_point used_ = std::chrono::steady_clock::now();
};

}  // namespace strom::ingest::postgres

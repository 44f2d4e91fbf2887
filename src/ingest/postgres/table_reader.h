// TableReader: reads rows of tables with short queries. Blocking; one thread at a time.
#pragma once

#include "ingest/postgres/relation.h"

namespace strom::ingest::postgres {

class TableReader {
 public:
  explicit TableReader(Session& session) : session_(session) {}

  // Implements Source::copy_page().
  Result<CopyPage> read_page(const Relation& relation, const SourceTable& table,
                             const std::vector<std::string>& after, size_t max_bytes);
  // Implements Source::missing_keys().
  Result<std::optional<KeyValues>> missing_keys(const Relation& relation, const SourceTable& table,
                                                const KeyValues& keys);

  // Fills in the unchanged columns of a change of transaction `xid`, whose row has these cells. It reads the
  // present values, or nulls if the key is gone; a later change then corrects the row. kTableBroken if the
  // table no longer has some of these columns, which stay null.
  Status complete_row(const Relation& relation, uint32_t xid, std::span<const Cell> cells,
                      SourceEvent& event);
  // Waits until queries see a transaction that has committed.
  Status await_visible(uint32_t xid);

 private:
  using RowReader = std::function<void(std::span<const Cell> cells, size_t text_bytes)>;
  Status select(const Relation& relation, const SourceTable& table, const std::string& query,
                Millis lock_timeout, const RowReader& read);
  Result<std::string> partition_condition(const std::vector<uint32_t>& partitions);
  Status check_no_null_key(const Relation& relation, const SourceTable& table);
  Status fill_page(const Relation& relation, const SourceTable& table, const std::vector<std::string>& after,
                   size_t max_bytes, CopyPage& page);

  Session& session_;
  std::map<std::string, size_t> page_rows_;  // by the ID of each table that is being read
  std::optional<uint32_t> visible_xid_;
};

}  // namespace strom::ingest::postgres

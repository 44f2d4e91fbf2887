// Snapshot: reads a table without a key as it was at one position, in one query on its own connection. DDL on
// the table waits until the snapshot is destroyed. Lives on: the driver's thread.
#pragma once

#include "ingest/mysql/server_catalog.h"

namespace strom::ingest::mysql {

class Snapshot {
 public:
  // Another connection must hold the table's read lock during this call.
  static Result<Snapshot> open(Connection connection, CatalogTable table);

  const SourceName& name() const { return table_.name; }
  // Returns the next rows. Fails if the table or the wanted columns have changed.
  Result<CopyPage> next_page(const SourceTable& wanted, size_t max_bytes);

 private:
  Snapshot(Connection connection, CatalogTable table)
      : connection_(std::move(connection)), table_(std::move(table)) {}

  Connection connection_;
  CatalogTable table_;
  std::string selected_;  // empty until the query has started
};

}  // namespace strom::ingest::mysql

// Selection: some columns of a table, as a query selects them and as its cells become rows. Lives on: the
// driver's thread.
#pragma once

#include "ingest/mysql/server_catalog.h"

namespace strom::ingest::mysql {

// Cells are copied and converted later, because a Charset may need the connection.
using OwnedCell = std::optional<std::string>;

class Selection {
 public:
  // Returns nothing if a wanted column is missing or has another type. Both tables must outlive the result.
  static std::optional<Selection> match(const CatalogTable& present, const SourceTable& wanted);

  const std::vector<const CatalogColumn*>& columns() const { return columns_; }
  std::string sql() const;
  // Converts the first cells, one per column, and releases their memory.
  Result<SourceRow> convert(std::span<OwnedCell> cells) const;

 private:
  const SourceTable* wanted_ = nullptr;
  std::vector<const CatalogColumn*> columns_;
};

// Runs `action` while DDL is kept out. It does nothing if the table is locked, or is no longer as `wanted`
// describes it, which the next reading of the catalog will show.
Status with_selection(Connection& connection, ServerCatalog& catalog, const SourceTable& wanted,
                      const std::function<Status(const CatalogTable&, const Selection&)>& action);

}  // namespace strom::ingest::mysql

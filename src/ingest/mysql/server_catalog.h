// ServerCatalog: tables, columns and character sets, from information_schema. Lives on: the driver's thread.
#pragma once

#include <set>

#include "ingest/mysql/catalog.h"
#include "ingest/mysql/connection.h"

namespace strom::ingest::mysql {

struct KeyPart {
  size_t column = 0;
  bool descending = false;
};

struct CatalogTable {
  SourceName name;
  std::string type;
  std::string engine;
  int64_t estimated_rows = 0;
  std::vector<CatalogColumn> columns = {};
  std::vector<KeyPart> key = {};

  // Its `problem` covers only what these fields show.
  SourceTable to_source() const;
};

class ServerCatalog final : public Catalog {
 public:
  ServerCatalog(Connection& connection, const Settings& settings)
      : connection_(connection), settings_(settings) {}

  // Must precede the other calls.
  Status load();
  Result<std::vector<CatalogTable>> selected_tables();
  // Fails with kTableBroken if it does not exist. The caller holds a lock that keeps DDL out.
  Result<CatalogTable> table(const SourceName& name);

  Result<Charset*> charset(uint64_t collation) override;
  Result<SourceName> normalize(SourceName name) override;
  bool selects(const SourceName& name) const override;
  std::vector<SourceName> known_tables(const std::string& database) const override;
  Result<std::vector<CatalogColumn>> columns(const SourceName& name) override;

 private:
  Result<std::vector<CatalogTable>> read_tables(const std::string& condition);
  Result<CatalogColumn> parse_column(std::span<const std::string> cells);
  Result<Charset::Page> read_page(const std::string& charset, std::string_view prefix);

  Connection& connection_;
  const Settings& settings_;
  bool ignores_case_ = false;
  std::string database_;  // of the URL
  std::map<std::string, Charset> charsets_;
  std::map<uint64_t, Charset*> collations_;
  std::set<SourceName> known_;
  std::string last_outline_;
};

}  // namespace strom::ingest::mysql

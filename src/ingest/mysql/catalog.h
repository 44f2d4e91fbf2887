// Catalog: what the binlog decoder must ask the server. Lives on: the driver's thread.
#pragma once

#include <vector>

#include "ingest/mysql/column.h"

namespace strom::ingest::mysql {

struct CatalogColumn : Column {
  std::string declared_type;  // such as "decimal(10,2) unsigned"
  std::string collation;
  uint64_t max_characters = 0;
  bool nullable = false;
  bool has_default = false;  // see SourceColumn
  bool auto_increment = false;
};

class Catalog {
 public:
  virtual ~Catalog() = default;

  // Returns the character set of a collation ID, which lives as long as this object, or kTableBroken.
  virtual Result<Charset*> charset(uint64_t collation) = 0;
  // Returns the name in lower case if the server ignores the case of table names.
  virtual Result<SourceName> normalize(SourceName name) = 0;
  virtual bool selects(const SourceName& name) const = 0;
  // Returns the selected tables that have been seen in a database, even if they were dropped since.
  virtual std::vector<SourceName> known_tables(const std::string& database) const = 0;
  // Returns a table's present columns, or none if it does not exist.
  virtual Result<std::vector<CatalogColumn>> columns(const SourceName& name) = 0;
};

}  // namespace strom::ingest::mysql

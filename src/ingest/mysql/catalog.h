// Catalog: what the binlog decoder must ask the server. Lives on: the driver's thread.
#pragma once

#include <vector>

#include "ingest/mysql/column.h"
#include "model/pipeline_rules.h"

namespace strom::ingest::mysql {

struct CatalogColumn : Column {
  std::string declared_type;  // such as "decimal(10,2) unsigned"
  std::string collation;
  uint64_t max_characters = 0;
  bool nullable = false;
  bool has_default = false;  // see SourceColumn
  bool auto_increment = false;
  bool primary = false;  // It is in the primary key, or in the unique key that the server uses as one.
};

// What a delete or a key change of a parent does to the rows that refer to it.
struct ForeignKeyActions {
  bool delete_deletes = true;
  bool delete_updates = true;
  bool update_updates = true;

  bool any() const { return delete_deletes || delete_updates || update_updates; }
};

// The names of columns are in lower case.
struct ForeignKey {
  SourceName child;
  std::vector<std::string> columns = {};
  std::vector<std::string> referenced = {};
  ForeignKeyActions actions = {};
};

// Each is true unless the user's privileges let the catalog rule it out.
struct TableTraits {
  bool may_be_view = true;
  bool may_have_triggers = true;
};

class Catalog {
 public:
  virtual ~Catalog() = default;

  // Returns the character set of a collation ID, which lives as long as this object, or kTableBroken.
  virtual Result<Charset*> charset(uint64_t collation) = 0;
  // Returns the name in lower case if the server ignores the case of table names.
  virtual Result<SourceName> normalize(SourceName name) = 0;
  virtual bool selects(const SourceName& name) const = 0;
  // Whether any table of this database could be selected.
  virtual bool covers(const std::string& database) const = 0;
  virtual const model::PipelineRules& rules() const = 0;
  // Returns the selected tables that have been seen in a database, even if they were dropped since.
  virtual std::vector<SourceName> known_tables(const std::string& database) const = 0;
  // Returns a table's present columns, or none if it does not exist.
  virtual Result<std::vector<CatalogColumn>> columns(const SourceName& name) = 0;
  // Whether a reading before `position`, and every later one, showed the same types.
  virtual bool had_same_columns(const SourceName& name, LogPosition position) const = 0;
  // Whether the last reading showed a selected table whose target needs a key other than a primary key.
  virtual bool uses_other_key(const SourceName& name) const = 0;

  // Whether the server omits cascades from its binlog, and the pipeline does not ignore them.
  virtual bool misses_cascades() const = 0;
  // Returns the foreign keys with actions that refer to a table. They are valid until forget_dependencies().
  virtual Result<std::span<const ForeignKey>> cascading_keys(const SourceName& parent) = 0;
  virtual Result<TableTraits> traits(const SourceName& name) = 0;
  // Returns the end of the binlog after the last query for traits().
  virtual LogPosition dependencies_read_at() const = 0;
  // Discards the cached keys and traits after DDL, which named these tables.
  virtual void forget_dependencies(const std::vector<SourceName>& tables) = 0;
};

}  // namespace strom::ingest::mysql

// Catalog: the selected tables as PostgreSQL's system tables show them. It takes no lock on them. Blocking;
// one thread at a time.
#pragma once

#include "ingest/postgres/footprint.h"
#include "ingest/postgres/session.h"

namespace strom::ingest::postgres {

// The first version that can publish stored generated columns.
inline constexpr int kGeneratedColumnsVersion = 18;

struct Publication {
  std::string name;
  bool own = true;  // the pipeline creates, fills and drops it; otherwise the URL names it

  static Publication of(const SourceOptions& options);
};

struct Relation {
  // All of these are SQL.
  struct KeyColumn {
    std::string name;
    std::string type;
    std::string operator_schema;  // of the operators by which the key is sorted
  };

  SourceTable table;
  std::string sql_name;
  std::vector<KeyColumn> key;
  std::vector<std::string> generated_columns;  // the stream omits them, and so does `table`
  Footprint footprint;

  // Returns the comma-separated OIDs of the table and its partitions.
  std::string member_ids() const;
  // Returns the name with its partitions, and without tables that inherit from it.
  std::string scope() const { return footprint.partitioned ? sql_name : "ONLY " + sql_name; }
};

class Catalog {
 public:
  Catalog(Session& session, const SourceOptions& options) : session_(session), options_(options) {}

  // Until this call, tables are judged by the publication that Slot::create() would make, which may stream
  // more columns than the one that it replaces.
  void keep_publication() { keeps_publication_ = true; }

  // Reads all selected tables, and returns them sorted by name.
  Result<std::vector<SourceTable>> read_all();
  // Reads one table again. kTableBroken if it no longer exists.
  Result<const Relation*> read(const std::string& id);
  // What was last read, by ID. References are valid until the next read.
  const std::map<std::string, Relation>& relations() const { return relations_; }
  // kTableBroken if the table was not found then.
  Result<const Relation*> find(const std::string& id) const;

  Result<model::DataType> map_type(TypeId type);
  // Implements Source::verify().
  Result<std::string> verify(const std::string& id, const std::string& earlier_marker);

 private:
  struct ResolvedType {
    TypeId scalar;  // without domains and arrays
    model::DataType mapped;
  };
  using LabelHashes = std::map<uint32_t, std::vector<uint32_t>>;

  Result<ResolvedType> resolve(TypeId type, int depth = 0);
  // Returns whether it may have been truncated or rewritten since it was attached.
  Result<bool> check_new_partition(const Relation& relation, uint32_t partition);
  Status load(const std::vector<std::string>& ids);
  Status add_column(Relation& relation, const Record& column, const LabelHashes& labels);

  Session& session_;
  const SourceOptions& options_;
  bool keeps_publication_ = false;
  std::map<std::string, Relation> relations_;
  std::map<TypeId, ResolvedType> types_;
};

}  // namespace strom::ingest::postgres

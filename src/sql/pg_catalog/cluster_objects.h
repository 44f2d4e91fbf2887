// ClusterObjects: the databases, tables, views, indexes and users that one request of the PostgreSQL port
// may see, with their OIDs. Each kind is fetched once per request, when it is first needed, and with the
// user's rights. Calls block; any thread except the connection's loop.
//
// A table's OID derives from its ID, and its primary key has the next one. The other objects have no ID, so
// their OIDs are hashes of their names. All are below 2^31, because some drivers read them as int4.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/statements.h"
#include "pgwire/table_oid.h"
#include "pgwire/worker_request.h"
#include "sql/pg_catalog/view_types.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

inline constexpr pgwire::Oid kPgCatalogOid = 11;
inline constexpr pgwire::Oid kInformationSchemaOid = 13000;
// Strom has no owners, so this one role owns everything.
inline constexpr pgwire::Oid kOwnerOid = 10;
inline constexpr std::string_view kOwnerName = "strom";

struct PgSchema {
  pgwire::Oid oid = 0;
  std::string name;
  bool is_of_source =
      false;  // It has mirrored tables of the connection's database, and is no database itself.
};

struct PgRole {
  pgwire::Oid oid = 0;
  std::string name;
  bool is_super = false;
  bool can_login = true;
};

struct PgColumn {
  std::string name;
  pgwire::Type type;
  bool not_null = false;
  bool is_identity = false;
  std::optional<std::string> comment = std::nullopt;
};

struct PgRelation {
  pgwire::Oid oid = 0;
  PgSchema schema;
  std::string name;
  char kind = 'r';  // as in pg_class.relkind: r, v or i
  int32_t column_count = 0;
  std::vector<PgColumn> columns = {};  // It is empty unless columns were requested.
  std::optional<std::string> comment = std::nullopt;
  bool readable = true;
  bool has_index = false;
  std::optional<std::string> query = std::nullopt;  // of a view
  // The rest is set for an index. A key has the positions of its table's columns, from 1.
  pgwire::Oid table = 0;
  bool is_primary = false;
  std::vector<int32_t> key = {};
};

struct PgEnum {
  pgwire::Oid oid = 0;  // Its array has the next one.
  PgSchema schema;
  std::string name;
  std::vector<std::string> labels;
  std::string source_name = name;  // It lacks the suffix by which `name` is unique in its schema.
};

class PgRelations {
 public:
  // If its OID is taken, the relation gets the next free one.
  void add(PgRelation relation);
  // Lets find() take another name for the last relation.
  void add_name(const std::string& schema, const std::string& name) {
    by_name_.emplace(std::pair(schema, name), all_.size() - 1);
  }
  // Returns the OID of the enum with this name and these labels, which it adds if it is new.
  pgwire::Oid add_enum(PgEnum type);
  const std::vector<PgRelation>& all() const { return all_; }
  const std::vector<PgEnum>& enums() const { return enums_; }
  // Both return null if there is no such relation.
  const PgRelation* find(pgwire::Oid oid) const;
  const PgRelation* find(const std::string& schema, const std::string& name) const;

 private:
  std::vector<PgRelation> all_;
  std::vector<PgEnum> enums_;
  std::unordered_map<pgwire::Oid, size_t> by_oid_;
  std::map<std::pair<std::string, std::string>, size_t> by_name_;
};

class ClusterObjects {
 public:
  // `catalog` outlives the objects.
  explicit ClusterObjects(SqlCatalog& catalog) : catalog_(catalog), source_(catalog.source()) {}

  // Call it between statements. It invalidates what the other methods have returned.
  void begin_request(const pgwire::WorkerRequest& request);
  const std::string& user() const { return user_; }
  const std::string& database() const { return database_; }
  const std::vector<std::string>& search_path() const { return search_path_; }
  const std::vector<std::pair<std::string, std::string>>& settings() const { return settings_; }

  // Returns the database that a schema's name stands for.
  std::string resolve(const std::string& schema) const { return schema == "public" ? public_ : schema; }
  // A statement that selects the schema `public` by its name finds the database of the connection under it.
  // No listing has a table twice.
  void note_schema_filter(std::string_view sql);
  std::string shown_name(const PgSchema& schema) const;

  // They include pg_catalog and information_schema.
  Result<const std::vector<PgSchema>*> schemas();
  // A user who may not list the users gets only the owner and itself.
  Result<const std::vector<PgRole>*> roles();
  Result<const PgRelations*> relations(bool with_columns);
  // Drivers list the types when they connect, so only the connection's database has enums.
  Result<const std::vector<PgEnum>*> enums();
  Result<const std::vector<client::StatementInfo>*> statements();
  // Returns false if the user reaches no such statement.
  Result<bool> cancel(int32_t id, bool end_session) const;

 private:
  Result<PgRelations> fetch_relations(std::vector<PgSchema> schemas, bool with_columns);

  SqlCatalog& catalog_;
  const scan::Source& source_;
  ViewTypes view_types_;
  std::string public_;
  bool selects_public_ = false;
  bool selects_own_name_ = false;
  bool has_source_types_ = false;  // A table of the connection's database has table.logical-types.
  std::string user_;
  std::string database_;
  std::vector<std::string> search_path_;
  std::vector<std::pair<std::string, std::string>> settings_;
  std::recursive_mutex mutex_;
  std::optional<std::vector<PgSchema>> schemas_;
  std::optional<std::vector<PgRole>> roles_;
  std::optional<PgRelations> without_columns_;
  std::optional<PgRelations> with_columns_;
  std::optional<std::vector<PgEnum>> enums_;
  std::optional<std::vector<client::StatementInfo>> statements_;
};

}  // namespace strom::sql

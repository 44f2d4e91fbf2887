// The query that reads tables from PostgreSQL's system tables. Blocking; one thread at a time.
#pragma once

#include <map>

#include "ingest/postgres/session.h"

namespace strom::ingest::postgres {

// The first version that can publish stored generated columns.
inline constexpr int kGeneratedColumnsVersion = 18;

struct Publication {
  std::string name;
  std::string for_inserts;  // the one that has the append-only tables; the same, unless they are its own
  bool own = true;          // the pipeline creates, fills and drops them; otherwise the URL names one

  static Publication of(const SourceOptions& options);
  static Publication own_of(const model::Pipeline& pipeline);
};

// The rows of the query about one table. The query names their columns.
struct TableRecords {
  Record table;
  std::vector<Record> columns = {};
  std::vector<Record> key_columns = {};  // of its unique indexes
  std::vector<Record> formats = {};
  std::vector<Record> storage = {};  // the table and its partitions
  std::vector<Record> logged_columns = {};
};

struct CatalogRecords {
  std::map<std::string, TableRecords> tables;  // by OID
  std::vector<Record> labels;                  // of all enums
};

struct CatalogQuery {
  std::vector<std::string> ids;
  std::vector<std::string> append_only_ids;
  Publication publication;
  bool keeps_publication = true;  // See Catalog::keep_publication().

  Result<CatalogRecords> run(Session& session) const;
};

}  // namespace strom::ingest::postgres

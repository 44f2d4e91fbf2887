// CatalogTable: a table as information_schema shows it, and the choice of its key. Values only.
#pragma once

#include <map>

#include "ingest/mysql/catalog.h"

namespace strom::ingest::mysql {

struct KeyPart {
  size_t column = 0;
  bool descending = false;
};

struct UniqueIndex {
  std::vector<KeyPart> parts;
  bool has_expression = false;
  bool searchable = true;  // It is false for a hash, or an index that the optimizer ignores.
};

struct CatalogTable {
  SourceName name;
  std::string type;
  std::string engine;
  int64_t estimated_rows = 0;
  std::vector<CatalogColumn> columns = {};
  std::map<std::string, UniqueIndex> unique_indexes = {};

  // choose_key() fills the rest.
  std::vector<KeyPart> key = {};
  KeyOrigin key_origin = KeyOrigin::kNone;
  std::string key_index = {};  // the unique index with exactly the key's columns, if any
  std::string unknown_key_column = {};
  bool append_only = false;

  void choose_key(const model::PipelineRules& rules);
  // Returns the table for a query by key, with the alias `t`.
  std::string from_clause() const;
  // Its `problem` covers only what these fields show.
  SourceTable to_source() const;
};

}  // namespace strom::ingest::mysql

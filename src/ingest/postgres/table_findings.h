// Judges whether a table can be ingested, and words the remedies. No statement in a remedy makes a write to
// the table fail, or publishes a column or a row that a publication hides. Pure.
#pragma once

#include "ingest/postgres/catalog_query.h"
#include "ingest/postgres/keys.h"
#include "ingest/postgres/relation.h"

namespace strom::ingest::postgres {

struct TableFacts {
  const SourceOptions& options;
  const TableRecords& records;
  const TableKeys& keys;
  const std::optional<KeyCandidate>& key;
  bool running = false;  // The pipeline has a history.
};

// Sets the table's problem, the reason to skip it, and its warnings.
void add_findings(Relation& relation, const TableFacts& facts);

}  // namespace strom::ingest::postgres

// Footprint: what the catalog shows of changes that alter a table's rows without appearing in the stream,
// such as a rewrite, a dropped partition or a renamed enum value. It is stored as SourceTable::marker. Pure.
// Format: docs/formats/pipelines.md.
#pragma once

#include <map>

#include "ingest/postgres/values.h"

namespace strom::ingest::postgres {

struct Footprint {
  struct Column {
    TypeId type;
    // Of an enum: a hash of each prefix of its labels, in the order of their creation. Only the last is
    // stored.
    std::vector<uint32_t> label_hashes = {};
    uint16_t name_hash = 0;
    std::string name = {};  // not stored
  };

  // These expose changes that were undone between two readings of the catalog.
  struct Versions {
    uint32_t publication = 0;  // It changes with the publication's settings.
    uint32_t schema = 0;       // It changes when a table that is published through its schema moves.
    uint32_t dropped_columns = 0;
    uint32_t key = 0;  // a hash of the key's attribute numbers and of the primary key's OID
  };

  std::string membership;              // one word, which changes if the table leaves the publication
  std::map<int32_t, Column> columns;   // by attribute number
  std::map<uint32_t, uint32_t> files;  // the file node of the table, or of each partition, by OID
  std::map<uint32_t, uint64_t> links;  // by partition: the sum of the transactions that attached it
  std::vector<int32_t> generated;      // attribute numbers
  uint32_t formats = 0;      // a hash of the enums, composite types and locale that values are printed by
  bool partitioned = false;  // not stored
  std::optional<Versions> versions;  // Older markers lack them.

  std::string to_text() const;
  // Fails with kTableBroken.
  static Result<Footprint> parse(const std::string& text);
  // Implements Source::verify().
  std::vector<Doubt> doubts_since(const Footprint& earlier) const;
};

}  // namespace strom::ingest::postgres

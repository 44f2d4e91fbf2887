// Chooses the key of a table. The stream has only the replica identity of a deleted row, so a key is usable
// only if that identity is the key or the whole row. Pure.
#pragma once

#include <map>

#include "ingest/source.h"

namespace strom::ingest::postgres {

struct KeyCandidate {
  KeyOrigin origin = KeyOrigin::kPrimary;
  std::vector<std::string> columns = {};
  std::string sql_index = {};  // the name of a unique index on exactly these columns, if there is one
  bool deferrable = false;
  bool nullable = false;
  // The OID of its constraint or else its index. Before a new one, rows may have shared a key.
  std::string version = {};

  uint32_t hash() const;
};

// The replica identity of a table or a partition.
struct LoggedColumns {
  std::string sql_name;
  bool has_rows = true;  // It is false for a partitioned table, whose identity only labels the changes.
  bool full = false;
  std::vector<std::string> columns = {};

  bool supports(const KeyCandidate& key) const;
};

// KeyCandidate::hash() of each unique key in use, by a hash of its table's name. It keeps a new or rebuilt
// index from changing a table's key.
using ChosenKeys = std::map<uint32_t, uint32_t>;

struct TableKeys {
  std::vector<KeyCandidate> indexes;  // the primary key first, and then the oldest
  std::vector<LoggedColumns> members;

  bool is_logged(const KeyCandidate& key) const;
  // Returns the key with these columns, which uses an index if one fits.
  KeyCandidate named(const std::vector<std::string>& columns) const;
  // Returns the best usable key, preferring the one with the hash `earlier`. If none is usable, it returns
  // the one that a remedy should name, if any.
  std::optional<KeyCandidate> choose(uint32_t earlier) const;
  // Returns the statements after which the key is logged.
  std::string statements_to_log(const KeyCandidate& key) const;
};

}  // namespace strom::ingest::postgres

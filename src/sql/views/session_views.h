// SessionViews: the views that a session has stored under an unqualified name. The session also has each of
// them in DuckDB, so a script sees what it would if nothing were stored. Lives on: the engine's thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/stored_view.h"
#include "scan/source.h"

namespace strom::sql {

class SessionViews {
 public:
  struct Entry {
    model::NamedView stored;
    std::string copy_id;  // This is the OID of DuckDB's view, which changes if that is replaced.
    bool is_own = false;  // It is false if the session only found the same definition stored.
  };

  explicit SessionViews(const scan::Source& source) : source_(source) {}

  bool empty() const { return entries_.empty(); }
  void add(Entry entry);
  // Notes that DuckDB's view of this name no longer is a copy.
  void forget_copy(const std::string& name);
  // These ignore the case of the view's name.
  const Entry* find_copy(const std::string& name) const;
  const Entry* find(const model::TablePath& path) const;
  void forget(const model::TablePath& path);
  // Returns the names of the copies, in lower case.
  std::vector<std::string> copy_names() const;

  // Drops the stored view of an entry, unless it has been replaced. Returns whether it did.
  Result<bool> drop(const model::TablePath& path);
  // Does the same for a statement that asks for no drop, and therefore only to the session's own view.
  Result<bool> withdraw(const model::TablePath& path);
  // The same for all views of a database.
  Status withdraw_all(const std::string& database);

 private:
  const scan::Source& source_;
  std::vector<Entry> entries_;
};

}  // namespace strom::sql

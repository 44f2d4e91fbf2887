// PermissionCache: a session's operations on a table, remembered so that a data request needs no look-up by
// name. Direct-mapped. An entry is valid for one AccessControl::generation(). One thread.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "auth/acl_index.h"
#include "model/ids.h"

namespace strom::auth {

class PermissionCache {
 public:
  // `owner` is an immutable object that holds the session, such as a connection's description.
  std::optional<Operations> find(const void* owner, model::TableId table, uint64_t generation) const {
    const Entry& entry = entries_[slot(owner, table)];
    if (entry.owner.get() != owner || entry.table != table || entry.generation != generation)
      return std::nullopt;
    return entry.operations;
  }

  void put(const std::shared_ptr<const void>& owner, model::TableId table, uint64_t generation,
           Operations operations) {
    entries_[slot(owner.get(), table)] = {owner, table, generation, operations};
  }

 private:
  static constexpr size_t kEntries = 4096;

  struct Entry {
    std::shared_ptr<const void> owner;  // held, so that no other session gets its address
    model::TableId table;
    uint64_t generation = 0;
    Operations operations = 0;
  };

  static size_t slot(const void* owner, model::TableId table) {
    return ((reinterpret_cast<uintptr_t>(owner) * 0x9E3779B97F4A7C15 >> 32) +
            static_cast<size_t>(table.value)) %
           kEntries;
  }

  std::vector<Entry> entries_ = std::vector<Entry>(kEntries);
};

}  // namespace strom::auth

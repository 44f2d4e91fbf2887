// LastLakeRegistrations: the lake registrations that this server last read, with which historical lookups
// outlast an outage of the metadata store. Lives on: the home shard. Fluss has no counterpart.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "model/ids.h"
#include "model/lake_table_node.h"

namespace strom::server {

class LastLakeRegistrations {
 public:
  // Beyond this, the table that was used longest ago is forgotten, which is usually a dropped one.
  static constexpr size_t kMaxTables = 10'000;

  // A read that was overtaken by a later one is ignored.
  void note_read(model::TableId table, const model::LakeTableNode& node) {
    std::optional<model::LakeTableNode>& last = use(table).node;
    if (!last || last->commit_time <= node.commit_time) last = node;
  }
  // To be called before replicas release what this snapshot holds.
  void note_commit(model::TableId table, int64_t snapshot) { use(table).committed = snapshot; }

  // Returns null unless the last registration has all rows that replicas may have released.
  const model::LakeTableNode* find(model::TableId table) const {
    const auto found = entries_.find(table);
    if (found == entries_.end() || !found->second.node) return nullptr;
    const Entry& entry = found->second;
    return !entry.committed || entry.node->find(*entry.committed) != nullptr ? &*entry.node : nullptr;
  }

 private:
  struct Entry {
    std::optional<model::LakeTableNode> node;
    std::optional<int64_t> committed;
    uint64_t last_use = 0;
  };

  Entry& use(model::TableId table) {
    Entry& entry = entries_[table];
    entry.last_use = ++uses_;
    if (entries_.size() > kMaxTables)
      entries_.erase(
          std::ranges::min_element(entries_, {}, [](const auto& one) { return one.second.last_use; }));
    return entry;
  }

  std::map<model::TableId, Entry> entries_;
  uint64_t uses_ = 0;
};

}  // namespace strom::server

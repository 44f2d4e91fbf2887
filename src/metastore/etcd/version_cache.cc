#include "metastore/etcd/version_cache.h"

#include "base/crc32c.h"
#include "metastore/etcd/layout.h"

namespace strom::metastore::etcd {

std::optional<KeyValue> VersionCache::find(const std::string& key) const {
  const auto found = entries_.find(std::hash<std::string>()(key));
  if (found == entries_.end() || found->second.key_crc != crc32c(as_bytes(key))) return std::nullopt;
  const Entry& entry = found->second;
  // Of `created`, a plan only uses that it is not 0.
  return KeyValue{.key = key,
                  .value = Layout::value_of({Buffer(), entry.version}),
                  .created = entry.modified,
                  .modified = entry.modified};
}

void VersionCache::note_read(const KeyValue& stored) {
  const size_t hash = std::hash<std::string>()(stored.key);
  entries_.erase(hash);
  if (stored.lease != 0) return;
  const Result<Node> node = Layout::node_of(stored);
  if (!node.ok()) return;
  // Nodes that other sessions have deleted would otherwise stay.
  if (entries_.size() >= kMaxEntries) entries_.clear();
  entries_[hash] = {stored.modified, node->version, crc32c(as_bytes(stored.key))};
}

void VersionCache::note_written(const std::vector<Write>& writes, int64_t revision) {
  for (const Write& write : writes) {
    if (write.value) {
      note_read({.key = write.key, .value = *write.value, .modified = revision, .lease = write.lease});
    } else {
      entries_.erase(std::hash<std::string>()(write.key));
    }
  }
}

}  // namespace strom::metastore::etcd

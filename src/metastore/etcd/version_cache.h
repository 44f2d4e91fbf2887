// VersionCache: the version and revision at which a session last saw each persistent node. A commit that
// replaces such a node need not read it: its guard fails if the entry is outdated. Any thread, one at a time.
#pragma once

#include <optional>
#include <string>
#include <unordered_map>

#include "metastore/etcd/messages.h"

namespace strom::metastore::etcd {

class VersionCache {
 public:
  // An entry takes about 48 bytes, whatever the length of its key.
  static constexpr size_t kMaxEntries = 1 << 17;

  // Returns the key with its version and `modified`, but without the node's data.
  std::optional<KeyValue> find(const std::string& key) const;
  // Takes a key that was read with its value.
  void note_read(const KeyValue& stored);
  // Takes the writes of a transaction that was applied at this revision.
  void note_written(const std::vector<Write>& writes, int64_t revision);

 private:
  struct Entry {
    int64_t modified = 0;
    int32_t version = 0;
    uint32_t key_crc = 0;  // With the hash, 96 bits identify the key.
  };

  std::unordered_map<size_t, Entry> entries_;
};

}  // namespace strom::metastore::etcd

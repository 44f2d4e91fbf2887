// StoreStatus: the state of a metadata store, for operators. Values only; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace strom::metastore {

enum class StoreKind : uint8_t { kEmbedded, kEtcd, kZooKeeper };

struct StoreMember {
  uint64_t id = 0;
  std::string name;        // empty until the member has started
  std::string client_url;  // the same
  std::string peer_url;
  bool leader = false;
  bool learner = false;
  // Empty if the member answered and knows a leader. The fields below are set if it answered.
  std::string error;
  std::string version;
  int64_t size_bytes = 0;  // of its database file, which the quota limits
  int64_t used_bytes = 0;
  int64_t quota_bytes = 0;  // 0 if unknown
};

// Only etcd reports members and alarms.
struct StoreStatus {
  StoreKind kind = StoreKind::kEmbedded;
  std::vector<StoreMember> members;  // sorted by name
  std::vector<std::string> alarms;   // "NOSPACE" or "CORRUPT"
};

}  // namespace strom::metastore

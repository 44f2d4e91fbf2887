// WalAuditor: holds the object store to INV-15. Every row that a client knows of is in a committed remote
// segment, or in a span that its bucket's tail lists. It reads the store and the metadata directly, shares
// only the parsers with the servers' recovery, and takes no virtual time.
#pragma once

#include "remote/wal/object.h"
#include "tests/sim/remote_auditor.h"

namespace strom::sim {

inline constexpr std::string_view kWalDirectory = "s3://bucket/root/wal/";

// Returns nothing unless `uri` names a write-ahead object. The result points into `uri`.
std::optional<remote::wal::ObjectName> wal_object_name(std::string_view uri);

class WalAuditor {
 public:
  // Checks every deletion while it lives, those of remote segments too. The buckets are diskless.
  WalAuditor(History& history, SimCluster& cluster, SimObjectStore& store,
             std::vector<model::TableBucket> buckets);

  void look();
  size_t deletions() const { return deletions_; }

 private:
  using Streams = std::map<std::string, std::vector<remote::wal::Chunk>>;

  std::vector<remote::wal::Chunk> chunks_of(const std::string& uri) const;
  Streams read_streams(std::string_view except = "") const;
  bool has_copy(const std::string& uri, const remote::wal::Entry& original) const;
  void check_bucket(const model::TableBucket& bucket, Streams& streams);
  void check_deletion(const std::string& uri);

  History& history_;
  SimCluster& cluster_;
  SimObjectStore& store_;
  const std::vector<model::TableBucket> buckets_;
  RemoteAuditor remote_;
  size_t deletions_ = 0;
};

}  // namespace strom::sim

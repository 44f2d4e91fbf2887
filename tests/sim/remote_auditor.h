// RemoteAuditor: holds the object store to INV-7, by looking into it and into the metadata directly, whatever
// faults the servers see. Nothing expires in a simulated run, so a committed manifest has every offset from 0
// to its end, and none of its files is ever deleted. Takes no virtual time.
#pragma once

#include <map>
#include <set>

#include "model/remote_log.h"
#include "tests/sim/history.h"
#include "tests/sim/object_store.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

class RemoteAuditor {
 public:
  // Checks every deletion from now on.
  RemoteAuditor(History& history, SimCluster& cluster, SimObjectStore& store,
                std::vector<model::TableBucket> buckets);
  ~RemoteAuditor() {
    store_.before_delete = [](const std::string&) {};
  }

  // The offset before which all rows are in the store, and equal to what the clients have sent.
  model::Offset readable_end(const model::TableBucket& bucket);
  size_t segments();
  // Objects of remote logs that no committed manifest needs.
  std::vector<std::string> orphans();

 private:
  struct Committed {
    std::string manifest;
    model::Offset end{0};
    std::set<std::string> directories;  // of its segments
  };
  const Committed& committed(const model::TableBucket& bucket);
  void check_segment(const model::TableBucket& bucket, const std::string& directory,
                     const model::RemoteSegment& segment);
  bool is_needed(const std::string& uri);

  History& history_;
  SimCluster& cluster_;
  SimObjectStore& store_;
  const std::vector<model::TableBucket> buckets_;
  std::map<model::TableBucket, Committed> committed_;
};

}  // namespace strom::sim

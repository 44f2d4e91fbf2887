// CommitPlan: a commit as two transactions of etcd. The first reads what the operations concern. The second
// writes their net effect, if nothing that it depends on has changed. Pure; any thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "metastore/etcd/layout.h"
#include "metastore/etcd/version_cache.h"

namespace strom::metastore::etcd {

class CommitPlan {
 public:
  // Both arguments outlive the plan.
  CommitPlan(const Layout& layout, const std::vector<Operation>& operations)
      : layout_(layout), operations_(operations) {}

  // Takes the nodes that are only replaced from the cache instead of reading them, and returns whether it has
  // any. If so, only a transaction that applies is final; otherwise a plan without the cache must decide.
  bool assume(const VersionCache& cache);
  // Returns what must be read, at one revision.
  std::vector<Read> reads() const;
  // Takes the results of the last reads(). Returns false if they do not suffice; reads() then asks for more.
  Result<bool> learn(std::vector<KeyValues> results, int64_t revision);
  // Applies the operations to what was learned and, unless one is refused, adds guards and writes.
  Result<CommitOutcome> decide(int64_t lease, Transaction& transaction) const;

 private:
  const KeyValue& found(const std::string& path) const;
  bool has_below(const std::string& path, size_t distance) const;
  void guard_operands(Transaction& transaction) const;

  const Layout& layout_;
  const std::vector<Operation>& operations_;
  size_t tree_levels_ = 4;                   // how far below a removed tree the reads reach
  bool reads_put_parents_ = false;           // most puts replace a node, whose parents do not matter
  std::map<std::string, KeyValue> found_;    // by key; only operands have their values
  std::map<std::string, KeyValue> assumed_;  // by path
  int64_t revision_ = 0;
};

}  // namespace strom::metastore::etcd

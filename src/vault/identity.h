// Identity: tells apart the clusters that share a cluster ID, because one was restored from a copy of the
// other's storage. Pure; any thread. Format: docs/formats/backup-copy.md. Fluss has no counterpart.
#pragma once

#include "vault/checkpoint.h"

namespace strom::vault {

class Identity {
 public:
  // `nodes` are a cluster's metadata or its descriptors' index, and `root` is its remote.data.dir.
  Identity(const std::string& cluster, const Nodes& nodes, std::string_view root);
  explicit Identity(const Checkpoint& checkpoint);

  // This is the cluster ID, followed by a slash and a suffix for each restore of a copy.
  const std::string& name() const { return names_.front(); }
  // Returns whether the cluster has this name, or has taken over from the one that had it.
  bool answers_to(std::string_view name) const;
  bool owns(const Checkpoint& checkpoint) const { return answers_to(Identity(checkpoint).name()); }

  // Becomes the identity of a copy that is restored in `root`. An heir also keeps the original's names.
  void branch(std::string_view root, model::Timestamp now, bool is_heir);
  // Adds the name of the cluster from which this one was copied, if there is one.
  void take_over();
  void store_in(Nodes& nodes) const;

 private:
  std::vector<std::string> names_;  // It is never empty.
};

}  // namespace strom::vault

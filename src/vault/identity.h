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
  // Returns whether the cluster may add to an original's directory that ends with this checkpoint.
  bool may_follow(const Checkpoint& newest) const;

  // Becomes the identity of a copy that is restored in `root`. An heir also keeps the original's names.
  void branch(std::string_view root, model::Timestamp now, bool is_heir);
  // Adds the name of the cluster from which this one was copied, if there is one.
  void take_over();
  // Lets a copy follow the checkpoints that its original took before `now`, without owning them.
  void presume_original_lost(model::Timestamp now) { original_lost_ms_ = now.value; }
  void store_in(Nodes& nodes) const;

 private:
  std::string original() const { return name().substr(0, name().rfind('/')); }

  std::vector<std::string> names_;  // It is never empty.
  std::optional<int64_t> original_lost_ms_;
};

}  // namespace strom::vault

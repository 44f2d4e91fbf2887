// Identity: tells apart the clusters that share a cluster ID, because one is a clone of the other, or was
// restored from a copy of its storage. Pure; any thread. Format: docs/formats/backup-copy.md. Fluss has no
// counterpart.
#pragma once

#include "backup_copy/checkpoint.h"

namespace strom::backup_copy {

class Identity {
 public:
  // `nodes` are a cluster's metadata or its descriptors' index, and `root` is its remote.data.dir.
  Identity(const std::string& cluster, const Nodes& nodes, std::string_view root);
  explicit Identity(const Checkpoint& checkpoint);

  // This is the cluster ID, followed by a slash and a suffix for each restore of a copy.
  const std::string& name() const { return names_.front(); }
  // Returns whether the cluster has this name, or has taken over from the one that had it.
  bool answers_to(std::string_view name) const;
  // Returns whether the cluster has counted all runs of `other`. Clones have their names in common, but not
  // that.
  bool descends_from(const Identity& other) const;
  bool owns(const Identity& other) const { return answers_to(other.name()) && descends_from(other); }
  // Returns how a message to this cluster names `other`.
  std::string describe(const Identity& other) const;
  // Returns whether the cluster may add to an original's directory that ends with this checkpoint.
  bool may_follow(const Checkpoint& newest) const;

  // Becomes the identity of a copy that is restored in `root`. An heir also keeps the original's names.
  void branch(std::string_view root, model::Timestamp now, bool is_heir);
  // Adds the name of the cluster from which this one was copied, if there is one, and all runs before `now`.
  void take_over(model::Timestamp now);
  // Counts a run of `strom backup copy`. The first one of a coordinator's term begins a new series.
  void count_run(model::Timestamp now, bool is_first);
  // Lets a copy follow the checkpoints that its original took before `now`, without owning them.
  void presume_original_lost(model::Timestamp now) { original_lost_ms_ = now.value; }
  void store_in(Nodes& nodes) const;

 private:
  std::string original() const { return name().substr(0, name().rfind('/')); }

  std::vector<std::string> names_;  // It is never empty.
  std::optional<int64_t> original_lost_ms_;
  // It has the length of each series by its start, and is never empty. Earlier checkpoints count as own.
  std::map<int64_t, int64_t> runs_;
  int64_t captured_ms_ = 0;  // This is the time of the checkpoint that it was read from, if any.
};

}  // namespace strom::backup_copy

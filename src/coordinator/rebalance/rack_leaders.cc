#include "coordinator/rebalance/rack_leaders.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "base/contains.h"

namespace strom::coordinator {

using model::ServerId;
using model::TableBucket;

namespace {

class RackLeaderPlacer {
 public:
  explicit RackLeaderPlacer(const Layout& layout) : layout_(layout) {
    for (const auto& [bucket, placement] : layout.buckets) count(placement, 1);
  }

  // Returns false if the placement stays as it is.
  bool place(Placement& placement, const std::string& rack) {
    std::vector<ServerId> candidates;
    for (const auto& [id, server] : layout_.servers) {
      if (!server.leaves && server.rack == rack) candidates.push_back(id);
    }
    if (candidates.empty() || contains(candidates, placement.leader)) return false;
    count(placement, -1);
    std::vector<ServerId>& replicas = placement.replicas;
    placement.leader = std::ranges::min(
        candidates, {}, [&](ServerId id) { return std::pair(!contains(replicas, id), leaders_[id]); });
    const ServerId replaced =
        contains(replicas, placement.leader) ? placement.leader : most_dispensable(replicas, rack);
    std::erase(replicas, replaced);
    replicas.insert(replicas.begin(), placement.leader);
    count(placement, 1);
    return true;
  }

 private:
  void count(const Placement& placement, int change) {
    leaders_[placement.leader] += change;
    for (const ServerId server : placement.replicas) replicas_[server] += change;
  }

  bool is_in(ServerId id, const std::string& rack) const {
    const auto server = layout_.servers.find(id);
    return server != layout_.servers.end() && server->second.rack == rack;
  }

  // Prefers a replica that leaves the leader rack, then one that is away or leaving, then one that shares its
  // rack, then the one on the fullest server.
  ServerId most_dispensable(const std::vector<ServerId>& replicas, const std::string& rack) {
    return std::ranges::max(replicas, {}, [&](ServerId id) {
      const auto server = layout_.servers.find(id);
      const bool away = server == layout_.servers.end();
      const bool shares_rack = !away && std::ranges::any_of(replicas, [&](ServerId other) {
        return other != id && is_in(other, server->second.rack);
      });
      return std::tuple(is_in(id, rack), away || server->second.leaves, shares_rack, replicas_[id]);
    });
  }

  const Layout& layout_;
  std::map<ServerId, int> leaders_;
  std::map<ServerId, int> replicas_;
};

}  // namespace

std::map<TableBucket, Placement> place_leaders_in_racks(
    Layout& layout, const std::function<bool(const TableBucket&)>& chosen) {
  std::map<TableBucket, Placement> changed;
  RackLeaderPlacer placer(layout);
  for (auto& [bucket, placement] : layout.buckets) {
    const auto rack = layout.leader_racks.find(bucket.table);
    if (rack != layout.leader_racks.end() && chosen(bucket) && placer.place(placement, rack->second))
      changed.emplace(bucket, placement);
  }
  return changed;
}

}  // namespace strom::coordinator

#include "coordinator/rebalance/resize.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "base/contains.h"

namespace strom::coordinator {

namespace {

class BucketResizer {
 public:
  explicit BucketResizer(const Layout& layout) : layout_(layout) {
    for (const auto& [bucket, placement] : layout.buckets) {
      for (const ServerId server : placement.replicas) ++load_[server];
    }
  }

  // Prefers a rack without a replica, then the server with the fewest replicas.
  void grow(Placement& placement, size_t factor) {
    while (placement.replicas.size() < factor) {
      std::vector<ServerId> candidates;
      for (const auto& [id, server] : layout_.servers) {
        if (!server.leaves && !contains(placement.replicas, id)) candidates.push_back(id);
      }
      if (candidates.empty()) return;
      const ServerId best = std::ranges::min(
          candidates, {}, [&](ServerId id) { return std::pair(shares_rack(placement, id), load_[id]); });
      placement.replicas.push_back(best);
      ++load_[best];
    }
  }

  // Replicas that are out of sync go first, then those of tagged servers, of shared racks and of full
  // servers.
  void shrink(Placement& placement, size_t factor, const std::vector<ServerId>& isr) {
    while (placement.replicas.size() > factor) {
      const ServerId worst = std::ranges::max(placement.replicas, {}, [&](ServerId id) {
        const auto server = layout_.servers.find(id);
        const bool leaves = server == layout_.servers.end() || server->second.leaves;
        return std::tuple(id != placement.leader, !contains(isr, id), leaves, shares_rack(placement, id),
                          load_[id]);
      });
      std::erase(placement.replicas, worst);
      --load_[worst];
    }
  }

 private:
  std::string_view rack_of(ServerId id) const {
    const auto server = layout_.servers.find(id);
    return server == layout_.servers.end() ? std::string_view() : server->second.rack;
  }
  bool shares_rack(const Placement& placement, ServerId id) const {
    return !rack_of(id).empty() && std::ranges::any_of(placement.replicas, [&](ServerId other) {
      return other != id && rack_of(other) == rack_of(id);
    });
  }

  const Layout& layout_;
  std::map<ServerId, size_t> load_;
};

}  // namespace

size_t replication_factor_of(const TableState& table) {
  const auto options = model::TableOptions::parse(table.registration.properties);
  return static_cast<size_t>(std::max(options.value().replication_factor.value_or(1), 1));
}

std::map<TableBucket, Placement> resize_replicas(const TableState& table, Layout& layout) {
  const size_t factor = replication_factor_of(table);
  std::optional<BucketResizer> resizer;  // counts all replicas, so it is made only when needed
  std::map<TableBucket, Placement> changed;
  const auto resize = [&](std::optional<PartitionId> partition, const Buckets& buckets) {
    for (const auto& [id, bucket] : buckets) {
      const auto found = layout.buckets.find({table.id(), partition, id});
      if (found == layout.buckets.end() || found->second.replicas.size() == factor) continue;
      if (!resizer) resizer.emplace(layout);
      resizer->grow(found->second, factor);
      resizer->shrink(found->second, factor, bucket.leadership.isr);
      if (found->second.replicas != bucket.replicas) changed.insert(*found);
    }
  };
  resize(std::nullopt, table.buckets);
  for (const auto& [name, partition] : table.partitions)
    resize(partition.registration.partition_id, partition.buckets);
  return changed;
}

}  // namespace strom::coordinator

#include "coordinator/rebalance/balance.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "base/contains.h"

namespace strom::coordinator {

using model::ServerId;
using model::TableBucket;

namespace {

// Servers may have so much more or less than the average: thousands of replicas need not be exactly even.
constexpr double kTolerance = 0.09;

class Balancer {
 public:
  explicit Balancer(const Layout& now) : layout_(now) {
    std::map<std::string, int> racks;
    for (const auto& [id, server] : now.servers) {
      loads_[id];
      racks_[id] = racks.try_emplace(server.rack, static_cast<int>(racks.size())).first->second;
    }
    for (const auto& [bucket, placement] : now.buckets) {
      for (ServerId replica : placement.replicas) loads_[replica].replicas.insert(bucket);
      loads_[placement.leader].led.insert(bucket);
    }
  }

  Status reach(Goal goal) {
    if (staying().empty())
      return make_error(ErrorCode::kRebalanceFailure, "no tablet server is available to host replicas");
    switch (goal) {
      case Goal::kReplicas:
        clear_leaving();
        level(&Load::replicas, [this](ServerId from, ServerId to) { return move_any_replica(from, to); });
        return {};
      case Goal::kLeaders:
        lead_elsewhere();
        level(&Load::led, [this](ServerId from, ServerId to) { return move_any_leader(from, to); });
        return {};
      case Goal::kRacks:
        return spread_over_racks();
    }
    return make_error(ErrorCode::kUnknownServerError, "invalid rebalance goal {}; valid values: 0, 1, 2",
                      static_cast<int32_t>(goal));
  }

  const Layout& layout() const { return layout_; }

 private:
  struct Load {
    std::set<TableBucket> replicas;
    std::set<TableBucket> led;
  };
  using Part = std::set<TableBucket> Load::*;

  bool leaves(ServerId server) const {
    const auto found = layout_.servers.find(server);
    return found != layout_.servers.end() && found->second.leaves;
  }
  // A server that is not known is on a rack of its own.
  int rack(ServerId server) const {
    const auto found = racks_.find(server);
    return found == racks_.end() ? -1 - server.value : found->second;
  }
  std::vector<ServerId> staying() const {
    std::vector<ServerId> servers;
    for (const auto& [id, server] : layout_.servers) {
      if (!server.leaves) servers.push_back(id);
    }
    return servers;
  }
  // Those that stay, the one with the least first.
  std::vector<ServerId> by_load(Part part) const {
    std::vector<ServerId> servers = staying();
    std::ranges::sort(servers, {},
                      [&](ServerId server) { return std::pair((loads_.at(server).*part).size(), server); });
    return servers;
  }

  size_t count_racks(const std::vector<ServerId>& replicas) const {
    std::set<int> racks;
    for (ServerId replica : replicas) racks.insert(rack(replica));
    return racks.size();
  }
  // Whether the server leads the bucket from its leader rack, and may go on doing so.
  bool is_rack_leader(const TableBucket& bucket, ServerId server) const {
    const auto wanted = layout_.leader_racks.find(bucket.table);
    if (wanted == layout_.leader_racks.end() || layout_.buckets.at(bucket).leader != server) return false;
    const auto found = layout_.servers.find(server);
    return found != layout_.servers.end() && !found->second.leaves && found->second.rack == wanted->second;
  }
  bool leaves_leader_rack(const TableBucket& bucket, ServerId from, ServerId to) const {
    return is_rack_leader(bucket, from) && rack(from) != rack(to);
  }
  // A move never brings replicas of a bucket together that were on different racks.
  bool may_move(const TableBucket& bucket, ServerId from, ServerId to) const {
    const std::vector<ServerId>& replicas = layout_.buckets.at(bucket).replicas;
    if (contains(replicas, to) || leaves_leader_rack(bucket, from, to)) return false;
    std::vector<ServerId> after = replicas;
    std::ranges::replace(after, from, to);
    return count_racks(after) >= count_racks(replicas);
  }

  void move_replica(const TableBucket& bucket, ServerId from, ServerId to) {
    Placement& placement = layout_.buckets.at(bucket);
    std::ranges::replace(placement.replicas, from, to);
    loads_[from].replicas.erase(bucket);
    loads_[to].replicas.insert(bucket);
    if (placement.leader == from) move_leader(bucket, to);
  }
  void move_leader(const TableBucket& bucket, ServerId to) {
    ServerId& leader = layout_.buckets.at(bucket).leader;
    loads_[leader].led.erase(bucket);
    loads_[to].led.insert(bucket);
    leader = to;
  }

  // Followers first: they move without anybody noticing.
  bool move_any_replica(ServerId from, ServerId to) {
    const TableBucket* led = nullptr;
    for (const TableBucket& bucket : loads_[from].replicas) {
      if (!may_move(bucket, from, to)) continue;
      if (layout_.buckets.at(bucket).leader != from) {
        move_replica(TableBucket(bucket), from, to);
        return true;
      }
      if (led == nullptr) led = &bucket;
    }
    if (led != nullptr) move_replica(TableBucket(*led), from, to);
    return led != nullptr;
  }
  bool move_any_leader(ServerId from, ServerId to) {
    for (const TableBucket& bucket : loads_[from].led) {
      if (!contains(layout_.buckets.at(bucket).replicas, to) || leaves_leader_rack(bucket, from, to))
        continue;
      move_leader(TableBucket(bucket), to);
      return true;
    }
    return false;
  }

  // Takes from those that have most and gives to those that have least, until all are close to the average,
  // or nothing more can be moved.
  template <class Move>
  void level(Part part, Move move) {
    double all = 0;
    std::vector<ServerId> servers = by_load(part);
    for (ServerId server : servers) all += static_cast<double>((loads_[server].*part).size());
    const double average = all / static_cast<double>(servers.size());
    const auto most =
        static_cast<size_t>(std::max(std::ceil(average), std::floor(average * (1 + kTolerance))));
    const auto least =
        static_cast<size_t>(std::min(std::floor(average), std::ceil(average * (1 - kTolerance))));
    while (move_one(servers, part, most, least, move)) servers = by_load(part);
  }
  template <class Move>
  bool move_one(const std::vector<ServerId>& servers, Part part, size_t most, size_t least, Move move) {
    for (auto from = servers.rbegin(); from != servers.rend(); ++from) {
      const size_t has = (loads_[*from].*part).size();
      for (ServerId to : servers) {
        const size_t other = (loads_[to].*part).size();
        const bool wanted = has > most || other < least;
        if (!wanted || has < other + 2) break;
        if (move(*from, to)) return true;
      }
    }
    return false;
  }

  void clear_leaving() {
    for (auto& [server, load] : loads_) {
      if (!leaves(server)) continue;
      const std::set<TableBucket> replicas = load.replicas;
      for (const TableBucket& bucket : replicas) move_away(bucket, server, &Load::replicas);
    }
  }
  // To the server with the least that may have it; stays where it is when there is none.
  bool move_away(const TableBucket& bucket, ServerId from, Part part) {
    for (ServerId to : by_load(part)) {
      if (!may_move(bucket, from, to)) continue;
      move_replica(bucket, from, to);
      return true;
    }
    return false;
  }

  void lead_elsewhere() {
    for (auto& [server, load] : loads_) {
      if (!leaves(server)) continue;
      const std::set<TableBucket> led = load.led;
      for (const TableBucket& bucket : led) {
        const std::vector<ServerId> order = by_load(&Load::led);
        const auto other = std::ranges::find_if(order, [&](ServerId candidate) {
          return contains(layout_.buckets.at(bucket).replicas, candidate);
        });
        if (other != order.end()) {
          move_leader(bucket, *other);
        } else {
          move_away(bucket, server, &Load::led);
        }
      }
    }
  }

  Status spread_over_racks() {
    std::set<int> racks;
    for (ServerId server : staying()) racks.insert(rack(server));
    for (const auto& [bucket, placement] : layout_.buckets) {
      if (placement.replicas.size() <= racks.size()) continue;
      return make_error(ErrorCode::kRebalanceFailure,
                        "bucket {} has {} replicas, but there are only {} racks to spread them over", bucket,
                        placement.replicas.size(), racks.size());
    }
    for (const auto& [bucket, placement] : layout_.buckets) {
      std::vector<ServerId> replicas = placement.replicas;
      // The first replica of each rack stays.
      if (is_rack_leader(bucket, placement.leader))
        std::iter_swap(replicas.begin(), std::ranges::find(replicas, placement.leader));
      std::set<int> taken;
      for (ServerId replica : replicas) {
        if (!leaves(replica) && taken.insert(rack(replica)).second) continue;
        const ServerId to = in_free_rack(bucket, replica);
        if (to == model::kNoServer) continue;
        move_replica(bucket, replica, to);
        taken.insert(rack(to));
      }
    }
    return {};
  }
  // The server with the least in a rack where no other replica of the bucket is; kNoServer.
  ServerId in_free_rack(const TableBucket& bucket, ServerId from) const {
    std::set<int> others;
    for (ServerId replica : layout_.buckets.at(bucket).replicas) {
      if (replica != from) others.insert(rack(replica));
    }
    for (ServerId server : by_load(&Load::replicas)) {
      if (!others.contains(rack(server))) return server;
    }
    return model::kNoServer;
  }

  Layout layout_;
  std::map<ServerId, int> racks_;
  std::map<ServerId, Load> loads_;
};

bool same_servers(std::vector<ServerId> a, std::vector<ServerId> b) {
  std::ranges::sort(a);
  std::ranges::sort(b);
  return a == b;
}

}  // namespace

Result<std::map<TableBucket, Placement>> balance(const Layout& now, const std::vector<Goal>& goals) {
  Balancer balancer(now);
  for (Goal goal : goals) STROM_TRY(balancer.reach(goal));
  std::map<TableBucket, Placement> changed;
  for (const auto& [bucket, after] : balancer.layout().buckets) {
    const Placement& before = now.buckets.at(bucket);
    if (after.leader == before.leader && same_servers(after.replicas, before.replicas)) continue;
    Placement next = after;
    const auto leader = std::ranges::find(next.replicas, next.leader);
    if (leader != next.replicas.end()) std::rotate(next.replicas.begin(), leader, leader + 1);
    changed.emplace(bucket, std::move(next));
  }
  return changed;
}

}  // namespace strom::coordinator

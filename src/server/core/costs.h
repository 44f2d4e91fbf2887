// What a cloud provider bills: bytes between racks, and requests to the object store. They are counted as
// metrics, from which the server's status reads them. Described in docs/operations/deployment.md. Fluss has
// no counterpart.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/metrics.h"
#include "server/core/context.h"

namespace strom::proto {
class PbCosts;
}  // namespace strom::proto

namespace strom::server {

// Returns the scope of these metrics. Any thread.
MetricScope cost_metrics(const ServerFacts& facts);
// Any thread.
void write_costs(const MetricRegistry& registry, proto::PbCosts& costs);

// Counts the record bytes of fetch responses by the rack that they go to. Lives on: one shard.
class RackTraffic {
 public:
  // `services` outlives it.
  explicit RackTraffic(const Services& services) : services_(services) {}

  void sent_to_follower(model::ServerId follower, size_t bytes);
  // Clients choose `rack`, so one that no live server has is counted as "other". It is empty if unknown.
  void sent_to_client(std::string_view rack, size_t bytes);

 private:
  struct Series {
    std::string kind;
    std::map<std::string, Counter, std::less<>> by_rack;
  };
  std::string_view rack_of(model::ServerId server) const;
  void add(Series& series, std::string_view to_rack, size_t bytes) const;

  const Services& services_;
  Series followers_{"replication", {}};
  Series clients_{"client", {}};
};

}  // namespace strom::server

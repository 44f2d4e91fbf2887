// DynamicOptions: the options of this server as they are now: those it was started with, and over them those
// that were altered for the whole cluster, which the coordinator keeps in the metadata
// (node_paths::kDynamicConfig). Whoever reads an option that may be altered asks current() each time;
// replicas, which live on other shards, are told. Lives on: the home shard. Upstream counterpart:
// server/DynamicConfigManager.
#pragma once

#include <string>
#include <vector>

#include "async/turns.h"
#include "base/options.h"
#include "server/core/context.h"

namespace strom::server {

struct DescribedOption {
  std::string key;
  std::optional<std::string> value;  // "******" in place of a secret
  bool altered = false;              // at run time; else it is of the server's own configuration
};

class DynamicOptions {
 public:
  using ApplyAccess = std::function<async::Task<Status>(const Options&)>;

  // The references outlive it. `apply_access` takes the users and quotas of altered options.
  DynamicOptions(const Options& initial, const Services& services, ApplyAccess apply_access)
      : initial_(initial),
        services_(services),
        apply_access_(std::move(apply_access)),
        current_(initial),
        refreshes_(services.loop()) {}

  // Reads what was altered, and applies it. What can't be used beside this server's own configuration is left
  // out, with a warning. Errors: the store can't be read.
  async::Task<Status> refresh();

  // The same object all the time.
  const Options& current() const { return current_; }
  // All that is set, by key.
  std::vector<DescribedOption> describe() const;

 private:
  void apply(const model::DynamicConfig& config);

  const Options& initial_;
  const Services& services_;
  const ApplyAccess apply_access_;
  Options current_;
  async::Turns refreshes_;  // a refresh that finds nothing new must wait for the one that is applying it
  int32_t version_ = -1;    // of the node that was read last
  Options::Alterations altered_;
};

}  // namespace strom::server

// StoreProbe: whether this process can write to remote storage. It sends requests only on demand, and deletes
// its file afterwards. Lives on: the home shard.
#pragma once

#include "server/core/context.h"
#include "server/stall/finding.h"

namespace strom::server {

class StoreProbe {
 public:
  // The references outlive it, and `scope` is stopped before it is destroyed.
  StoreProbe(const Services& home, const std::string& directory, const StallTiming& timing,
             async::TaskScope& scope);

  // Starts or ends the probes, which repeat once per interval. The result is forgotten when they end.
  void set_wanted(bool wanted);
  bool is_wanted() const { return wanted_; }
  proto::PbProbe report() const { return finding_.report(scope_.loop().now(), error_); }

 private:
  async::Task<void> run();

  fs::FileSystem& files_;
  const std::string path_;
  const StallTiming& timing_;
  async::TaskScope& scope_;
  Finding finding_{timing_};
  std::string error_;
  bool wanted_ = false;
  bool running_ = false;
};

}  // namespace strom::server

// ReportedRoots: how remote directories and manifests are spelled in responses. Fluss's orphan file cleaner
// compares paths as strings, so a second spelling of a live file makes it delete that file. Values, any
// thread. Written down in docs/formats/remote-log.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "async/task.h"
#include "base/options.h"
#include "fs/file_system.h"

namespace strom::server {

class Services;

class ReportedRoots {
 public:
  // `files` outlives it.
  ReportedRoots(const Options& options, fs::FileSystem& files);

  // The root that a table or partition has recorded, or the default one, as the configuration spells it. A
  // relative directory is made absolute, since clients have other working directories.
  std::string root(const std::optional<std::string>& recorded) const;

  // The path of a committed manifest, as a Java client finds it in a listing below root(recorded). `stored`
  // is the path in the bucket's node, and `bucket_dir` the bucket's directory relative to a root.
  async::Task<Result<std::string>> manifest(async::EventLoop& loop, std::optional<std::string> recorded,
                                            std::string bucket_dir, std::string stored) const;

 private:
  const std::string* find_configured(const std::optional<std::string>& recorded) const;

  fs::FileSystem* files_;
  std::vector<std::string> configured_;  // remote.data.dir first
};

// With the server's current options. From any shard.
async::Task<Result<ReportedRoots>> reported_roots(const Services& services);

}  // namespace strom::server

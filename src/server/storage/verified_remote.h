// VerifiedRemote: remote storage that reads the cluster marker of a root directory before each change in it.
// A mount or bucket can be replaced while the server runs, and another cluster's files have the same paths.
// Any loop, except where noted. Format: docs/formats/cluster-id.md.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "async/scope.h"
#include "base/options.h"
#include "fs/file_system.h"
#include "metastore/metastore.h"
#include "server/cluster/identity.h"
#include "server/core/store_activity.h"
#include "server/storage/failed_deletions.h"
#include "server/storage/forwarded_reads.h"

namespace strom::server {

// A change fails with kStorage if its root has another cluster's marker, or is configured and has lost the
// marker that this process saw there. read() and list() fail in another cluster's root as in an outage.
// Markers themselves, and paths outside all roots, are not checked. In a restored copy, a write below
// one of the original's roots fails with kStorage, and a deletion there succeeds without any effect.
class VerifiedRemote final : public ForwardedReads {
 public:
  // `identity` has the cluster ID, and outlives this object.
  VerifiedRemote(std::unique_ptr<fs::FileSystem> inner, Identity& identity);

  // Reads the original's roots, if there are any. It must precede all changes. On the store's loop.
  async::Task<Status> load_original_roots(metastore::Metastore& store, std::string backup_root);
  // Sets the configured roots: root() and the entries of remote.data.dirs.
  void configure(const Options& options);
  // Adds the roots that the cluster has ever marked, and checks the configured ones. On the store's loop.
  async::Task<Status> refresh(metastore::Metastore& store, async::TaskScope& scope);
  // Checks the configured roots until `scope` stops, so that health is current without any change.
  async::Task<void> keep_checking(async::TaskScope& scope);
  StoreActivity& activity() { return activity_; }
  // Has the outcome of every deletion.
  FailedDeletions& failed_deletions() { return failed_deletions_; }

  async::Task<Status> write(async::EventLoop& loop, std::string path, Buffer content,
                            async::Deadline deadline) override;
  async::Task<Status> write_immutable(async::EventLoop& loop, std::string path, Buffer content,
                                      async::Deadline deadline) override;
  async::Task<Result<bool>> create(async::EventLoop& loop, std::string path, Buffer content,
                                   async::Deadline deadline) override;
  async::Task<Result<fs::Content>> upload(async::EventLoop& loop, fs::Copy copy,
                                          async::Deadline deadline) override;
  async::Task<Status> remove(async::EventLoop& loop, std::string path, async::Deadline deadline) override;
  async::Task<Status> remove_all(async::EventLoop& loop, std::string directory,
                                 async::Deadline deadline) override;
  // Downloads and ranges need no check: their random names or checksums come from documents that read() has
  // returned.
  async::Task<Result<std::optional<Buffer>>> read(async::EventLoop& loop, std::string path,
                                                  async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list(async::EventLoop& loop, std::string directory,
                                                       async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list_after(async::EventLoop& loop, std::string directory,
                                                             std::string name,
                                                             async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list_tree(async::EventLoop& loop, std::string directory,
                                                            async::Deadline deadline) override;
  async::Task<Status> remove_known(async::EventLoop& loop, std::string directory,
                                   std::vector<std::string> names, async::Deadline deadline) override;

  // On S3, the token also reads the logs and snapshots in roots that are no longer configured but still have
  // the cluster's marker, as far as its policy has room for them.
  async::Task<Result<fs::AccessToken>> access_token(async::EventLoop& loop,
                                                    std::vector<std::string> directories) override;

 private:
  struct Root {
    bool configured = false;
    bool marked = false;  // this process has seen the cluster's marker there
    std::optional<async::Instant> matched_at =
        std::nullopt;  // when the last read began, if it found that marker
    // The reads of the marker are numbered from 1 as they begin.
    uint64_t begun_reads = 0;
    uint64_t matching_read = 0;  // It is 0 unless the read that ended last has found the cluster's marker.
    bool has_shared_read = false;
    std::optional<async::Instant> token_check_at = std::nullopt;  // It limits the reads for client tokens.
  };
  struct Mismatch {
    bool foreign = false;  // otherwise the marker has disappeared
    std::string message;
  };
  using Finding = std::optional<Mismatch>;

  bool belongs_to_original(const std::string& path) const;
  async::Task<Status> discover_original(async::EventLoop& loop, std::string path, async::Deadline deadline);
  std::optional<std::string> root_of(const std::string& path) const;
  async::Task<Result<Finding>> inspect(async::EventLoop& loop, std::string root, async::Deadline deadline);
  async::Task<Result<Finding>> inspect_for(async::EventLoop& loop, const std::string& path, std::string root,
                                           async::Deadline deadline);
  async::Task<Status> check_change(async::EventLoop& loop, std::string path, async::Deadline deadline);
  async::Task<bool> owns_former_root(async::EventLoop& loop, std::string root);
  bool has_matched_within(const std::string& root, async::Duration age, async::Instant now) const;
  async::Task<Status> check_upload(async::EventLoop& loop, std::string path, async::Deadline deadline);
  async::Task<Status> check_read(async::EventLoop& loop, std::string path, async::Deadline deadline);
  // Returns whether a configured root has a mismatch.
  async::Task<bool> inspect_configured(async::TaskScope& scope);

  Identity& identity_;
  StoreActivity activity_;
  std::string backup_root_;
  FailedDeletions failed_deletions_;
  mutable std::mutex mutex_;
  std::map<std::string, Root> roots_;
  std::vector<std::string> original_roots_;
  std::set<std::string> examined_roots_;
};

}  // namespace strom::server

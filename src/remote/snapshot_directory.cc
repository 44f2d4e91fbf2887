#include "remote/snapshot_directory.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/logging.h"
#include "model/remote_paths.h"
#include "remote/snapshot_restore.h"

namespace strom::remote {

using async::Task;
using model::KvSnapshot;
using model::KvSnapshotFile;
using model::KvSnapshotNode;
namespace remote_paths = model::remote_paths;

namespace {

std::string shared_dir(const std::string& bucket_dir) {
  return bucket_dir + "/" + std::string(remote_paths::kSharedDir);
}

class Tidying {
 public:
  Tidying(fs::FileSystem& files, async::EventLoop& loop, model::TableBucket bucket, BucketListing there)
      : files_(files), loop_(loop), bucket_(bucket), listing_(std::move(there)) {}

  Task<std::optional<KvSnapshot>> run(std::vector<KvSnapshotNode> committed) {
    for (const KvSnapshotNode& one : committed) co_await read(one);
    co_await remove_directories();
    co_await look_at_shared();
    if (removed_ > 0)
      log_info("remote", "removed files of incomplete uploads bucket={} entries={}", bucket_, removed_);
    co_return std::move(newest_);
  }

 private:
  Task<void> read(const KvSnapshotNode& one) {
    ids_.insert(one.id);
    auto snapshot = co_await read_description(files_, loop_, one.metadata_path, bucket_);
    if (!snapshot.ok()) {
      all_known_ = false;
      log_warn("remote", "failed to read snapshot bucket={} snapshot={} reason={}", bucket_, one.id,
               snapshot.error().message);
      co_return;
    }
    for (const KvSnapshotFile& file : snapshot->shared) referred_.insert(file.remote_name());
    if (newest_) co_return;
    newest_ = std::move(*snapshot);
    // Files of an older one may end while the next snapshot is made: only the newest is sure to stay.
    if (ids_.size() > 1) newest_->shared.clear();
  }

  Task<void> remove_directories() {
    for (const fs::FileEntry& entry : listing_.snapshots) {
      const auto id = remote_paths::parse_snapshot_dir(entry.name);
      if (!id || ids_.contains(*id)) continue;
      removed_ += (co_await files_.remove_all(loop_, listing_.directory + "/" + entry.name)).ok();
    }
  }

  Task<void> look_at_shared() {
    const std::string directory = shared_dir(listing_.directory);
    std::map<std::string, uint64_t> there;
    for (const fs::FileEntry& entry : listing_.shared) {
      // A snapshot that can't be read may refer to anything.
      if (all_known_ && !referred_.contains(entry.name)) {
        removed_ += (co_await files_.remove(loop_, directory + "/" + entry.name)).ok();
      } else {
        there[entry.name] = entry.size;
      }
    }
    if (!newest_) co_return;
    std::erase_if(newest_->shared, [&](KvSnapshotFile& file) {
      const auto found = there.find(file.remote_name());
      if (found == there.end() || found->second != file.size) return true;
      file.path = directory + "/" + found->first;
      return false;
    });
  }

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const model::TableBucket bucket_;
  const BucketListing listing_;
  std::set<int64_t> ids_;
  std::set<std::string> referred_;  // names
  bool all_known_ = true;
  std::optional<KvSnapshot> newest_;
  size_t removed_ = 0;
};

}  // namespace

Task<BucketListing> list_bucket(fs::FileSystem& files, async::EventLoop& loop, std::string directory) {
  BucketListing there{.directory = directory, .snapshots = {}, .shared = {}};
  if (auto found = co_await files.list(loop, directory); found.ok()) there.snapshots = *std::move(found);
  if (auto found = co_await files.list(loop, shared_dir(directory)); found.ok())
    there.shared = *std::move(found);
  co_return there;
}

Task<std::optional<KvSnapshot>> tidy_directory(fs::FileSystem& files, async::EventLoop& loop,
                                               model::TableBucket bucket, BucketListing there,
                                               std::vector<KvSnapshotNode> committed) {
  Tidying work(files, loop, bucket, std::move(there));
  co_return co_await work.run(std::move(committed));
}

}  // namespace strom::remote

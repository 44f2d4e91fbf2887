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

// Leaves only the shared files that are intact, with the paths at which they were found.
void keep_listed_files(const BucketListing& there, KvSnapshot& snapshot) {
  std::map<std::string, uint64_t> sizes;
  for (const fs::FileEntry& entry : there.shared) sizes[entry.name] = entry.size;
  std::erase_if(snapshot.shared, [&](KvSnapshotFile& file) {
    const auto found = sizes.find(file.remote_name());
    if (found == sizes.end() || found->second != file.size) return true;
    file.path = shared_dir(there.directory) + "/" + found->first;
    return false;
  });
}

}  // namespace

Task<BucketListing> list_bucket(fs::FileSystem& files, async::EventLoop& loop, std::string directory) {
  BucketListing there{.directory = directory, .snapshots = {}, .shared = {}};
  if (auto found = co_await files.list(loop, directory); found.ok()) there.snapshots = *std::move(found);
  if (auto found = co_await files.list(loop, shared_dir(directory)); found.ok())
    there.shared = *std::move(found);
  co_return there;
}

Task<DirectorySurvey> survey_directory(fs::FileSystem& files, async::EventLoop& loop,
                                       model::TableBucket bucket, BucketListing there,
                                       std::vector<KvSnapshotNode> committed) {
  DirectorySurvey found;
  std::set<std::string> referred;
  bool all_known = true;
  for (const KvSnapshotNode& one : committed) {
    auto snapshot = co_await read_description(files, loop, one.metadata_path, bucket);
    if (!snapshot.ok()) {
      all_known = false;
      log_warn("remote", "failed to read snapshot bucket={} snapshot={} reason={}", bucket, one.id,
               snapshot.error().message);
      continue;
    }
    for (const KvSnapshotFile& file : snapshot->shared) referred.insert(file.remote_name());
    if (found.base) continue;
    found.base = std::move(*snapshot);
    // Files of an older one may end while the next snapshot is made: only the newest is sure to stay.
    if (one.id != committed.front().id) found.base->shared.clear();
    keep_listed_files(there, *found.base);
  }
  for (const fs::FileEntry& entry : there.snapshots) {
    const auto id = remote_paths::parse_snapshot_dir(entry.name);
    if (id && std::ranges::count(committed, *id, &KvSnapshotNode::id) == 0)
      found.orphans.push_back({.name = there.directory + "/" + entry.name, .is_directory = true});
  }
  for (const fs::FileEntry& entry : there.shared) {
    // A snapshot that can't be read may refer to anything.
    if (all_known && !referred.contains(entry.name))
      found.orphans.push_back({.name = shared_dir(there.directory) + "/" + entry.name});
  }
  co_return found;
}

Task<size_t> remove_orphans(fs::ReleasePermit permit, fs::FileSystem& files, async::EventLoop& loop,
                            std::vector<fs::FileEntry> orphans) {
  size_t removed = 0;
  for (const fs::FileEntry& orphan : orphans) {
    Task<Status> removal = orphan.is_directory ? fs::release_all(permit, files, loop, orphan.name)
                                               : fs::release(permit, files, loop, orphan.name);
    if ((co_await std::move(removal)).ok()) ++removed;
  }
  co_return removed;
}

}  // namespace strom::remote

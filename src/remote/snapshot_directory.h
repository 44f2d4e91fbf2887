// survey_directory: looks at a bucket's remote directory before a leader makes its first snapshot there, and
// finds what earlier uploads left that were never committed: their server crashed, or their commit was
// refused. Only the bucket's leader may remove it, with no upload or commit on its way:
//     auto there = co_await list_bucket(files, loop, bucket_dir);
//     ...                  // asks what is committed, and then whether this server still leads the bucket
//     auto found = co_await survey_directory(files, loop, bucket, std::move(there), std::move(committed));
// In this order nothing of a later leader is touched, however long a step takes. Runs on: any loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "fs/release_permit.h"
#include "model/kv_snapshot.h"
#include "model/kv_snapshot_node.h"

namespace strom::remote {

struct BucketListing {
  std::string directory;
  std::vector<fs::FileEntry> snapshots;  // directly in it
  std::vector<fs::FileEntry> shared;
};
// What can't be listed is taken for empty: it stays, and is not referred to.
async::Task<BucketListing> list_bucket(fs::FileSystem& files, async::EventLoop& loop, std::string directory);

struct DirectorySurvey {
  // The newest of the committed snapshots that can be read, with those of its shared files that the next
  // upload may refer to: they are there, and stay. Nothing when there is none.
  std::optional<model::KvSnapshot> base;
  std::vector<fs::FileEntry> orphans;  // Their names are whole paths.
};
// `committed` has all, newest first.
async::Task<DirectorySurvey> survey_directory(fs::FileSystem& files, async::EventLoop& loop,
                                              model::TableBucket bucket, BucketListing there,
                                              std::vector<model::KvSnapshotNode> committed);
// Returns how many it has removed. The next survey finds the others again.
async::Task<size_t> remove_orphans(fs::ReleasePermit permit, fs::FileSystem& files, async::EventLoop& loop,
                                   std::vector<fs::FileEntry> orphans);

}  // namespace strom::remote

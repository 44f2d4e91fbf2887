// Finds the files that a bucket's metadata nodes name in the remote storage of a running cluster, and checks
// that each exists with its size. Only reads; any loop.
#pragma once

#include "backup_copy/checkpoint.h"
#include "model/kv_snapshot_node.h"
#include "model/remote_log.h"

namespace strom::backup_copy {

// The remote storage that is copied. The references outlive the calls.
struct Original {
  fs::FileSystem& files;
  async::EventLoop& loop;
  std::vector<std::string> roots;
  async::Deadline deadline = {};
};

struct BucketName {
  model::PhysicalTablePath path;
  model::TableBucket bucket;
};

// In the results, a file has no object yet, and its checksum is 0 unless it is known.
struct FoundFiles {
  std::string root;  // It may be an earlier one than those of the Original.
  std::vector<File> files;
};

struct FoundLog : FoundFiles {
  model::Offset start{0};  // from where it has no gap
  model::Offset end{0};
};

// Both fail with kCorruptRecord if a file is missing or corrupt.
async::Task<Result<FoundLog>> find_log(const Original& original, BucketName name, model::RemoteLogNode node);
async::Task<Result<FoundFiles>> find_snapshot(const Original& original, BucketName name,
                                              model::KvSnapshotNode node);

struct FoundDocument {
  std::string root;
  File file;
  std::string text;
};

// Reads the small file that is `relative` to one of the roots, and that a node names as `stored`. Fails with
// kCorruptRecord if it is missing.
async::Task<Result<FoundDocument>> find_document(const Original& original, std::string relative,
                                                 std::string stored);

}  // namespace strom::backup_copy

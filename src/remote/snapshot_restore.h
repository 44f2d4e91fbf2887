// restore_newest: makes a local directory of the newest snapshot of a bucket that is whole. One that is
// damaged, or lacks a file, is skipped; nothing remote is changed by it (D-56, D-57). Runs on: any loop.
// Upstream counterpart: kv/snapshot/KvSnapshotDataDownloader.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "fs/file_system.h"
#include "kv/state_mark.h"
#include "model/kv_snapshot.h"

namespace strom::remote {

// The description at a URI. kCorruptRecord: it is missing, damaged, or of another bucket.
async::Task<Result<model::KvSnapshot>> read_description(fs::FileSystem& files, async::EventLoop& loop,
                                                        std::string path, model::TableBucket bucket,
                                                        async::Deadline deadline = {});

// A snapshot that was moved names its files by their old paths. This points them to where its `description`
// was found.
void follow_move(model::KvSnapshot& snapshot, const std::string& description);

// Downloads one file to a local path. kCorruptRecord: its size or checksum is not the snapshot's.
async::Task<Status> download_verified(fs::FileSystem& files, async::EventLoop& loop,
                                      model::KvSnapshotFile file, std::string to);

struct SnapshotRestore {
  model::TableBucket bucket;
  std::vector<std::string> descriptions;  // URIs of the committed snapshots' documents, newest first
  std::string directory;                  // to be made; what is there is removed
  // Where the changelog ends. Snapshots that go beyond it are of no use: a power loss took what they hold.
  model::Offset log_end;
  // Without a changelog, an older snapshot cannot stand in for one that may be intact.
  bool has_changelog = true;
  // Runs on the pool when a snapshot is in `directory`; an error skips the snapshot.
  std::function<Status(const model::KvSnapshot&)> verify = nullptr;
  // Once stopped, no further file is started and the result is a transient error.
  async::Deadline deadline = {};
};

// What the directory holds; nothing when no snapshot is whole. Each that is skipped is logged with its
// reason. kDiskWriteLocked: the disk has no room for it. If none was restored and one
// could not be read although it may be intact, that is the error.
async::Task<Result<std::optional<kv::StateMark>>> restore_newest(async::Runtime& runtime,
                                                                 fs::FileSystem& files,
                                                                 async::EventLoop& loop,
                                                                 SnapshotRestore restore);

}  // namespace strom::remote

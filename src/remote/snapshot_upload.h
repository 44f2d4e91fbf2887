// upload_snapshot: makes a snapshot of a bucket's state in the remote directory, from a checkpoint on the
// local disk. Sorted tables never change, so those that the last snapshot has are referred to and only new
// ones are copied. Runs on: any loop. Format: docs/formats/kv-snapshot.md. Upstream counterparts:
// kv/snapshot/{RocksIncrementalSnapshot,KvSnapshotDataUploader}.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "async/runtime.h"
#include "async/stop.h"
#include "fs/file_system.h"
#include "kv/state_mark.h"
#include "model/kv_snapshot.h"

namespace strom::remote {

struct SnapshotUpload {
  model::TableBucket bucket;
  int64_t id = 0;
  std::string bucket_dir;  // URI: remote_paths::kv_dir() below the root
  std::string checkpoint;  // local directory
  kv::StateMark mark;      // what it holds
  bool tagged_values = false;
  // The last snapshot that was committed, with those of its files that are there.
  std::optional<model::KvSnapshot> base = std::nullopt;
  // The store has been open since `base`, so a name stands for the same content. Else content is compared: a
  // store that was built anew gives old names to new files.
  bool same_store = false;
  // Ends the upload before its next file.
  const async::StopSource* stop = nullptr;
  // Called with the local path of each SST file before it is uploaded; an error ends the upload.
  std::function<async::Task<Status>(std::string)> verify = nullptr;
};

// The description to commit. After an error the new files are removed, as far as that works. kStorage; an
// upload that would take more than half of the room that is left is refused.
async::Task<Result<model::KvSnapshot>> upload_snapshot(async::Runtime& runtime, fs::FileSystem& files,
                                                       async::EventLoop& loop, SnapshotUpload upload);

}  // namespace strom::remote

// Checks that remote storage has the files of a KV snapshot. A commit lets the changelog and older snapshots
// be deleted, so both the tablet server and the coordinator check first. Runs on: any loop. Format:
// docs/formats/kv-snapshot.md.
#pragma once

#include "fs/file_system.h"
#include "model/kv_snapshot.h"

namespace strom::coordinator {

// Every file of the snapshot exists and has its size. Lists each directory once and reads no file.
// kCorruptRecord: one is missing or has another size. kStorage: a directory could not be listed.
async::Task<Status> check_snapshot_files(fs::FileSystem& files, async::EventLoop& loop,
                                         model::KvSnapshot snapshot);

}  // namespace strom::coordinator

// Makes a bucket of a new cluster usable although its copy has lost files. Any loop. Format:
// docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include "server/backup/bucket_files.h"

namespace strom::server::backup {

// The IDs of the manifest and the segments that a salvage writes start with this.
inline constexpr std::string_view kSalvagedPrefix = "00000000-0000-4000-8000-";

// Replaces the manifest by one that names no lost segment, and returns the files that the bucket then has.
// It may be repeated once the copy's manifest has been written again. A restore in place must not call it,
// because the lost files may come back there.
async::Task<Result<BucketFiles>> salvage_bucket(fs::FileSystem& files, async::EventLoop& loop,
                                                const std::vector<std::string>& roots, BucketQuery query,
                                                model::Timestamp now);

}  // namespace strom::server::backup

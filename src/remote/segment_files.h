// The files in the directory of one remote segment, and checks of them. The calls run on the bucket's shard.
// Format: docs/formats/remote-log.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "log/log.h"
#include "remote/log_store.h"
#include "remote/loss.h"

namespace strom::remote {

// An empty file beside a segment that was found corrupt, so that the next leader reads that segment again.
inline constexpr std::string_view kCorruptMarker = "corrupt";
// An empty file beside a segment that a rebuilt manifest does not use. Orphan cleanup leaves it alone.
inline constexpr std::string_view kKeepMarker = "keep";

// Returns the entry of this name, or null.
const fs::FileEntry* find_entry(const std::vector<fs::FileEntry>& entries, std::string_view name);

// Fails unless files that are absent from this bucket directory are really gone. An unmounted or unreadable
// directory also lists as empty.
async::Task<Status> check_reachable(LogStore& store, std::string directory);

// Reads the segment's logical range and returns what is corrupt. Fails if the store does.
async::Task<Result<std::optional<SegmentDamage>>> scan_segment(LogStore& store, std::string directory,
                                                               model::RemoteSegment segment);

// Uploads the files of the local segment that equals `segment` to their old places; the records only if
// `with_records` is set. Returns false if the local log has no such segment. The content is unchanged, so
// this needs no commit, and a follower may do it.
async::Task<Result<bool>> restore_segment(LogStore& store, log::Log& local, std::string directory,
                                          model::RemoteSegment segment, bool with_records);

}  // namespace strom::remote

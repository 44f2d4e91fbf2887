// The files in the directory of one remote segment, and checks of them. The calls run on the bucket's shard.
// Format: docs/formats/remote-log.md.
#pragma once

#include <map>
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

// Returns whether the segment is uploaded without indexes: it is in an object store, which charges for each
// file, and one request reads all of it.
bool is_small_object(const std::string& directory, const model::RemoteSegment& segment);
// Returns the names of the segment's records, indexes and writer snapshot.
std::vector<std::string> segment_file_names(const model::RemoteSegment& segment);

// The files in each subdirectory of a bucket's directory. Subdirectories without files are left out.
using FilesBySegment = std::map<std::string, std::vector<fs::FileEntry>, std::less<>>;
async::Task<Result<FilesBySegment>> list_bucket_files(fs::FileSystem& files, async::EventLoop& loop,
                                                      std::string directory);

// Returns the entry of this name, or null.
const fs::FileEntry* find_entry(const std::vector<fs::FileEntry>& entries, std::string_view name);

// Fails unless files that are absent from this bucket directory are really gone. An unmounted directory
// also lists as empty.
async::Task<Status> check_reachable(LogStore& store, std::string directory);
// Returns the error, with its remedy, for a directory whose root seems not to be mounted.
Error unmarked_root(std::string_view directory);

// Reads the segment's logical range and returns what is corrupt. Fails if the store does.
async::Task<Result<std::optional<SegmentDamage>>> scan_segment(LogStore& store, std::string directory,
                                                               model::RemoteSegment segment);

// Reads a small object into `cache` with one request, and returns whether its size and all CRCs are correct.
// Fails only if the store is unavailable.
async::Task<Result<bool>> load_if_intact(LogStore& store, BlockCache& cache, std::string directory,
                                         model::RemoteSegment segment);

// Uploads the files of the local segment that equals `segment` to their old places; the records only if
// `with_records` is set. Returns false if the local log has no such segment. The content is unchanged, so
// this needs no commit, and a follower may do it.
async::Task<Result<bool>> restore_segment(LogStore& store, log::Log& local, std::string directory,
                                          model::RemoteSegment segment, bool with_records);

}  // namespace strom::remote

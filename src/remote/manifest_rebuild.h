// Rebuilds a lost manifest from the segments in the bucket's directory. Nothing is written. The calls run on
// the bucket's shard. Format: docs/formats/remote-log.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "log/log.h"
#include "remote/log_store.h"

namespace strom::remote {

// Whether the segment only stands for offsets that no file of a rebuilt manifest has. Such a segment is
// never committed.
bool is_placeholder(const model::RemoteSegment& segment);

// Returns the sorted names of the segment directories.
async::Task<Result<std::vector<std::string>>> list_segments(LogStore& store, std::string directory);

// Describes a segment from its files, up to its last whole batch. Returns nothing if it has no batch.
async::Task<Result<std::optional<model::RemoteSegment>>> describe_segment(LogStore& store,
                                                                          std::string directory,
                                                                          std::string id);

// Returns adjoining segments for the offsets that `node` had committed, with placeholders for the gaps.
// Deposed leaders leave uncommitted segments, which after a data loss may hold other rows at the same
// offsets. So a segment must agree with the local log and with its successor where they overlap, and of two
// that cannot be compared that way, the one with the later rows is used.
async::Task<Result<std::vector<model::RemoteSegment>>> rebuild_segments(LogStore& store, log::Log& local,
                                                                        std::string directory,
                                                                        model::RemoteLogNode node);

}  // namespace strom::remote

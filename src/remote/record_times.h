// The record time indexes of a topic's remote segments. The manifest has each segment's highest record
// timestamp, and a file beside a larger segment has its spans. The calls run on the bucket's shard.
// Format: docs/formats/index.md.
#pragma once

#include "log/record_times.h"
#include "remote/log_store.h"

namespace strom::remote {

// Writes the index of a new segment, unless that is small enough to be searched as a whole, or `spans` is
// empty.
async::Task<Status> write_record_times(LogStore& store, std::string directory, model::RemoteSegment segment,
                                       std::vector<log::TimeSpan> spans);

// Returns spans that cover the segment's file in order. Without a usable index, it scans the segment and
// stores one. kCorruptRecord, and the errors of the store.
async::Task<Result<std::vector<log::TimeSpan>>> load_record_times(LogStore& store, std::string directory,
                                                                  model::RemoteSegment segment,
                                                                  async::Deadline deadline);

// Returns the batches of a span, after checking their CRCs and offsets.
async::Task<Result<Slice>> read_time_span(LogStore& store, std::string directory,
                                          model::RemoteSegment segment, log::TimeSpan span,
                                          async::Deadline deadline);

}  // namespace strom::remote

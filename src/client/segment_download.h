// SegmentDownload: splits the remote segments that a fetch response names into ranges, and turns those back
// into whole batches, so that memory does not depend on the segments' size. It does no I/O. Format:
// docs/formats/remote-log.md. Upstream counterpart: client/table/scanner/log/RemoteLogDownloader.
#pragma once

#include <vector>

#include "fs/concurrent.h"
#include "rpc/messages/fetch_log.h"

namespace strom::client {

class SegmentDownload {
 public:
  // `from` is the offset that was fetched, or kFetchFromEarliest. kCorruptRecord: the segments end before it.
  static Result<SegmentDownload> start(rpc::RemoteLogFetchInfo info, model::Offset from);

  bool done() const { return segment_ == info_.segments.size(); }
  // Whether a range is left that probably starts before `end`. It assumes records of equal size.
  bool has_range_before(model::Offset end) const;
  // Returns the range after the previous one, of which there must be one. `max_bytes` is positive.
  fs::Range next_range(uint64_t max_bytes);
  // Takes what was read for the oldest range that has not been added yet, and appends runs of whole batches
  // to `batches`, also if it then fails with kCorruptRecord. They leave no gap, but may begin before `from`
  // or repeat offsets. Their CRCs are not checked.
  Status add(const fs::Range& range, Slice bytes, std::vector<Slice>& batches);

 private:
  SegmentDownload(rpc::RemoteLogFetchInfo info, model::Offset from);
  std::string file(size_t segment) const;
  Error corrupt(std::string_view reason) const;
  // Moves the leading bytes that belong to the batch in `partial_` there. Returns whether it is whole.
  Result<bool> fill_partial(Slice& bytes);
  // Moves past the whole batches in `bytes`, and returns their size.
  Result<size_t> advance(ByteView bytes);

  rpc::RemoteLogFetchInfo info_;
  size_t segment_ = 0;
  uint64_t position_;
  Buffer partial_;                          // the start of the batch at `position_`
  model::Offset next_;                      // the first offset that has not been read
  std::optional<model::Offset> batch_end_;  // of the batch before `position_`, if it was read
  size_t range_segment_ = 0;                // where the next range starts
  uint64_t range_position_;
};

}  // namespace strom::client

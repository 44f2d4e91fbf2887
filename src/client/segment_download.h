// SegmentDownload: reads the remote segments that a fetch response names, one range at a time, so that memory
// does not depend on their size. Lives on: the connection's loop. Format: docs/formats/remote-log.md.
// Upstream counterpart: client/table/scanner/log/RemoteLogDownloader.
#pragma once

#include "client/remote_storage.h"
#include "rpc/messages/fetch_log.h"

namespace strom::client {

class SegmentDownload {
 public:
  // `from` is the offset that was fetched, or kFetchFromEarliest. kCorruptRecord: the segments end before it.
  static Result<SegmentDownload> start(rpc::RemoteLogFetchInfo info, model::Offset from);

  bool done() const { return segment_ == info_.segments.size(); }
  // The next whole batches: at least one, and otherwise at most `max_bytes`. They leave no gap, but may begin
  // before `from` or repeat offsets. Their CRCs are not checked. kCorruptRecord, or the storage's error.
  async::Task<Result<Slice>> read(RemoteStorage& storage, uint64_t max_bytes, async::Deadline deadline);

 private:
  SegmentDownload(rpc::RemoteLogFetchInfo info, model::Offset from);
  std::string file() const;
  Error corrupt(std::string_view reason) const;
  // Moves past the whole batches in `bytes`, and returns their size.
  Result<size_t> advance(ByteView bytes);

  rpc::RemoteLogFetchInfo info_;
  size_t segment_ = 0;
  uint64_t position_;
  model::Offset next_;                      // the first offset that has not been read
  std::optional<model::Offset> batch_end_;  // of the batch before `position_`, if it was read
};

}  // namespace strom::client

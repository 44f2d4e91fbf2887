// Reads of a TieredLog. The local start may advance during any wait, so each read checks it again afterwards.
#include <algorithm>

#include "remote/log_audit.h"
#include "remote/merge/plan.h"
#include "remote/segment_reader.h"
#include "remote/tiered_log.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteSegment;

namespace {

constexpr size_t kMaxDownloadSegments = 16;

}  // namespace

Task<Result<Offset>> TieredLog::start() {
  if (store_ == nullptr || local_.start_offset() == Offset(0)) co_return local_.start_offset();
  const auto committed = STROM_CO_TRY(co_await remote());
  co_return LogRanges::of(committed->manifest, local_.start_offset()).start;
}

Error TieredLog::read_failed(const RemoteSegment& segment, Offset offset, Error error) {
  audit_->suspect(segment, offset);
  const auto damage = audit_->damage().find(segment.id);
  if (damage == audit_->damage().end() || !damage->second.overlaps({offset, offset + 1})) return error;
  return reword(error, "offsets {} of bucket {} are lost: {}; `strom doctor` shows the remedy",
                describe_ranges(damage->second.ranges), local_.bucket(), damage->second.reason);
}

// `offset` is before the local start, or in the base.
Task<Result<std::shared_ptr<const RemoteLog>>> TieredLog::remote_containing(Offset offset) {
  Offset first = local_.start_offset();
  if (store_ != nullptr) {
    auto committed = STROM_CO_TRY(co_await remote());
    first = LogRanges::of(committed->manifest, local_.start_offset()).start;
    if (offset >= first && committed->manifest.find(offset) != nullptr) co_return committed;
  }
  co_return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} has offsets {} to {}; {} is out of range",
                       local_.bucket(), first, local_.end_offset(), offset);
}

// A follower learns of a merge or a compaction only after the files may have been deleted.
Task<bool> TieredLog::was_replaced(const RemoteLog& used, Offset offset) {
  if (current_ && remote_.get() == &used) {
    const auto node = co_await store_->read_node(local_.bucket());
    if (!node.ok() || !*node || (*node)->manifest_path == used.committed_path) co_return false;
    invalidate();
  }
  const auto latest = co_await remote();
  const RemoteSegment* successor = latest.ok() ? (*latest)->manifest.find(offset) : nullptr;
  co_return successor != nullptr && successor->id != used.manifest.find(offset)->id;
}

// A former follower may still have records that left the base long ago. A reader who began with those, and
// went on in the base, could miss their tombstones. The metadata node bounds the base, so reads of the tail
// do not wait for remote storage.
Task<Result<bool>> TieredLog::is_in_base(Offset offset) {
  if (!current_ && kind_ != Kind::kCompactedTopic) co_return false;
  while (!current_ && !node_end_) {
    const uint64_t version = version_;
    const auto node = co_await store_->read_node(local_.bucket());
    if (!node.ok() && remote_ != nullptr && offset >= remote_->manifest.end()) co_return false;
    if (!node.ok()) {
      co_return make_error(ErrorCode::kStorage, "failed to load the remote log of bucket {}: {}",
                           local_.bucket(), node.error().message);
    }
    if (version == version_) node_end_ = *node ? (*node)->end : Offset(0);
  }
  if (!current_ && offset >= *node_end_) co_return false;
  const auto committed = STROM_CO_TRY(co_await remote());
  const RemoteSegment* segment = committed->manifest.find(offset);
  co_return segment != nullptr && segment->compacted;
}

Task<Result<log::ReadResult>> TieredLog::read(log::ReadRequest request) {
  const Offset from = request.from;
  bool is_local = from >= local_.start_offset();
  if (is_local && kind_ != Kind::kTable && store_ != nullptr)
    is_local = !STROM_CO_TRY(co_await is_in_base(from));
  if (is_local) {
    auto read = co_await local_.read(request);
    if (read.ok() || from >= local_.start_offset()) co_return read;
  }
  while (true) {
    const auto committed = STROM_CO_TRY(co_await remote_containing(from));
    const RemoteSegment& segment = *committed->manifest.find(from);
    const Offset remote_only = std::max(local_.start_offset(), base_end());
    const ReadAhead ahead{*store_, store_->cache(), committed->directory, committed->manifest.segments,
                          std::min(remote_only, request.upper_bound)};
    SegmentReader reader(ahead, segment);
    auto read = co_await reader.read(request);
    if (read.ok()) co_return read;
    if (!co_await was_replaced(*committed, from))
      co_return read_failed(segment, from, std::move(read).error());
  }
}

Task<Result<std::optional<Offset>>> TieredLog::offset_for_timestamp(model::Timestamp timestamp) {
  const std::optional<Offset> local = STROM_CO_TRY(co_await local_.offset_for_timestamp(timestamp));
  const Offset local_start = local_.start_offset();
  // If the first local batch is too old, so are all remote ones.
  const bool has_older_batch = local.value_or(local_.end_offset()) > local_start;
  if (has_older_batch || store_ == nullptr || local_start == Offset(0)) co_return local;
  const auto committed = STROM_CO_TRY(co_await remote());
  const Offset first = LogRanges::of(committed->manifest, local_start).start;
  for (const RemoteSegment& segment : committed->manifest.segments) {
    if (segment.logical_start >= local_start) break;
    if (segment.logical_start < first || segment.max_timestamp < timestamp) continue;
    SegmentReader reader(store_->loop(), store_->files(), &store_->cache(), committed->directory, segment);
    const auto found = co_await reader.find_timestamp(timestamp);
    if (!found.ok() && co_await was_replaced(*committed, segment.logical_start))
      co_return co_await offset_for_timestamp(timestamp);
    if (!found.ok()) co_return read_failed(segment, segment.logical_start, found.error());
    if (*found) co_return found;
  }
  co_return local;
}

Task<Result<Download>> TieredLog::download(Offset from) {
  const auto committed = STROM_CO_TRY(co_await remote_containing(from));
  const std::vector<RemoteSegment>& all = committed->manifest.segments;
  const RemoteSegment* first = committed->manifest.find(from);
  SegmentReader reader(store_->loop(), store_->files(), &store_->cache(), committed->directory, *first);
  const auto start = co_await reader.locate(from);
  if (!start.ok()) co_return read_failed(*first, from, start.error());
  Download download{committed->directory, {*first}, start->position};
  // Clients read every further file from its first byte, so the list ends before an overlap.
  for (const RemoteSegment& next : std::span(all).subspan(static_cast<size_t>(first - all.data()) + 1)) {
    if (download.segments.size() == kMaxDownloadSegments || next.start != download.segments.back().end ||
        next.start >= local_.start_offset() || audit_->damage().contains(next.id) ||
        is_mergeable(next, store_->merge_bytes())) {
      break;
    }
    download.segments.push_back(next);
  }
  co_return download;
}

}  // namespace strom::remote

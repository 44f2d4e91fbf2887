#include "remote/tiering_stats.h"

#include "remote/log_uploader.h"

namespace strom::remote {

TieringStats TieredLog::stats(const Retention& retention, model::Offset high_watermark) const {
  TieringStats stats{activity_};
  stats.enabled = uploads();
  if (stats.enabled && local_.segment_count() > 1) {
    for (const log::SegmentInfo& segment : pending_segments(*this, retention, high_watermark)) {
      stats.backlog_bytes += segment.bytes;
      ++stats.backlog_segments;
    }
  }
  if (remote_ == nullptr) return stats;
  const model::RemoteLogManifest& manifest = remote_->manifest;
  stats.remote_bytes = manifest.bytes();
  // Segments before a gap are not readable.
  if (!manifest.segments.empty() && manifest.end() >= local_.start_offset()) {
    stats.remote_start = manifest.contiguous_start(manifest.end());
    stats.remote_end = manifest.end();
    stats.removed_records = manifest.removed_records(*stats.remote_start);
  }
  return stats;
}

}  // namespace strom::remote

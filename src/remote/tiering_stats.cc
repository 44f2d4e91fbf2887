#include "remote/tiering_stats.h"

#include "remote/log_uploader.h"

namespace strom::remote {

TieringStats TieredLog::stats(const Retention& retention, model::Offset high_watermark) const {
  TieringStats stats{activity_};
  stats.enabled = uploads();
  if (stats.enabled) {
    for (const log::SegmentInfo& segment : pending_segments(*this, retention, high_watermark)) {
      stats.backlog_bytes += segment.bytes;
      ++stats.backlog_segments;
    }
  }
  if (remote_ != nullptr && !remote_->manifest.segments.empty()) {
    stats.remote_start = remote_->manifest.start();
    stats.remote_end = remote_->manifest.end();
    stats.remote_bytes = remote_->manifest.bytes();
  }
  return stats;
}

}  // namespace strom::remote

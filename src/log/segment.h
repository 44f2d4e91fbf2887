// Segment: one .log file with its indexes, as the shard sees it: sizes, newest index entries, highest
// timestamp. It does no I/O: writes go through the AppendWriter, reads through log_reader.h with a
// SegmentView. Lives on: the bucket's shard (and on a worker while the log is loaded). Format:
// docs/formats/segment.md. Upstream counterpart: server/log/LogSegment.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "format/log_batch.h"
#include "log/append_writer.h"
#include "log/config.h"
#include "log/index_file.h"
#include "log/record_times.h"

namespace strom::log {

// Positions in index files are 31 bits.
inline constexpr uint64_t kMaxSegmentBytes = INT32_MAX;
// So many new index entries stay in memory before they are written.
inline constexpr size_t kIndexEntriesPerWrite = 512;

std::shared_ptr<const SegmentPaths> segment_paths(const std::string& directory, model::Offset base);

std::vector<std::string> all_of(const SegmentPaths& segment);
std::string snapshot_path(const std::string& directory, model::Offset offset);

// Of a file: from `begin` to before `end`.
struct ByteRange {
  uint64_t begin = 0;
  uint64_t end = 0;
};

// What a reader must know of a segment; a copy, for other threads.
struct SegmentView {
  // The CRCs of the batches there were right when this process wrote or read them.
  bool is_checked(uint64_t position, uint64_t size) const {
    return position >= written_from || (position >= checked.begin && position + size <= checked.end);
  }

  std::shared_ptr<const SegmentPaths> paths;
  model::Offset base;
  model::Offset end;            // after the last batch that may be read
  uint64_t bytes = 0;           // that may be read
  uint64_t offset_entries = 0;  // in the files
  uint64_t time_entries = 0;
  std::vector<OffsetEntry> recent_offsets;  // not in the files yet
  std::vector<TimeEntry> recent_times;
  uint64_t written_from = 0;  // by this process
  ByteRange checked;          // by readers
};

class Segment {
 public:
  Segment(const std::string& directory, model::Offset base);

  model::Offset base() const { return base_; }
  const std::shared_ptr<const SegmentPaths>& paths() const { return paths_; }
  // Of batches that are written; and with those that are on the way.
  uint64_t bytes() const { return bytes_; }
  uint64_t assigned_bytes() const { return assigned_bytes_; }
  // Highest commit timestamp, with batches on the way; kNoTimestamp without batches.
  model::Timestamp max_timestamp() const { return max_timestamp_; }
  SparseIndex<OffsetEntry>& offset_index() { return offset_index_; }
  const SparseIndex<OffsetEntry>& offset_index() const { return offset_index_; }
  SparseIndex<TimeEntry>& time_index() { return time_index_; }

  // False when `bytes` more, of which the last record is `last`, must go to a new segment.
  bool has_room(uint64_t bytes, model::Offset last, const LogConfig& config) const;
  // Takes a batch into account, which goes to assigned_bytes(). `batch` has its final offsets and timestamp.
  void add(const format::LogBatchHeader& batch, uint64_t index_interval);
  // So many more bytes are in the file.
  void written(uint64_t bytes) { bytes_ += bytes; }
  // Makes the time index complete: called when the segment gets no more batches for now.
  void finish_time_index();

  // Of a topic: the spans that are not in the record time index yet.
  TimeSpanBuilder& time_spans() { return time_spans_; }
  // Returns them as entries and forgets them, if they cover at least `min_bytes`.
  Buffer take_time_spans(uint32_t min_bytes);
  // The highest record timestamp, once a search has found it and the segment gets no more batches.
  std::optional<model::Timestamp> max_record_time() const { return max_record_time_; }
  void set_max_record_time(model::Timestamp time) { max_record_time_ = time; }

  SegmentView view(model::Offset end, bool with_indexes) const;

  // True once it has got its last batch, and is on stable storage with its indexes.
  bool sealed() const { return sealed_; }
  void set_sealed() { sealed_ = true; }

  // A reader has checked the batches there. Of all that was checked, one range is known.
  void note_checked(ByteRange range);

  // From this position on, all batches have one schema, and no read has had to load one from the disk since
  // this process wrote it. Their headers need not be checked again.
  uint64_t uniform_from() const { return uniform_from_; }
  // A read has found that data of this segment has left the page cache.
  void note_eviction() { uniform_from_ = assigned_bytes_; }

  // Why this segment is not served any more (INV-8).
  const std::optional<Error>& damage() const { return damage_; }
  void set_damage(Error error) { damage_ = std::move(error); }

  // For loading: the state of a file that holds `bytes` of whole batches, with these index entries.
  void restore(uint64_t bytes, SparseIndex<OffsetEntry> offsets, SparseIndex<TimeEntry> times);
  // For loading: the batches so far were added by their headers alone, so readers must check their CRCs.
  void note_unchecked() { written_from_ = uniform_from_ = assigned_bytes_; }

 private:
  const model::Offset base_;
  const std::shared_ptr<const SegmentPaths> paths_;
  uint64_t bytes_ = 0;
  uint64_t assigned_bytes_ = 0;
  uint64_t bytes_since_entry_ = 0;
  uint64_t written_from_ = 0;
  ByteRange checked_;
  uint64_t uniform_from_ = 0;
  model::SchemaId last_schema_;
  model::Timestamp max_timestamp_ = model::kNoTimestamp;
  model::Offset max_timestamp_offset_;  // base offset of the first batch that has it
  SparseIndex<OffsetEntry> offset_index_;
  SparseIndex<TimeEntry> time_index_;
  TimeSpanBuilder time_spans_;
  std::optional<model::Timestamp> max_record_time_;
  bool sealed_ = false;
  std::optional<Error> damage_;
};

}  // namespace strom::log

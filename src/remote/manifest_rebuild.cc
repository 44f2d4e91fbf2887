#include "remote/manifest_rebuild.h"

#include <algorithm>
#include <tuple>

#include "model/remote_log_paths.h"
#include "remote/compaction/base_writer.h"
#include "remote/loss.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using format::LogBatchHeader;
using model::Offset;
using model::RemoteSegment;

namespace {

constexpr std::string_view kPlaceholderPrefix = "lost-";

// Chooses segments from the end of the log backwards.
class SegmentChain {
 public:
  SegmentChain(LogStore& store, log::Log& local, std::string directory, OffsetRange committed)
      : store_(store), local_(local), directory_(std::move(directory)), committed_(committed) {}

  Task<Result<std::vector<RemoteSegment>>> build(std::vector<RemoteSegment> found) {
    std::ranges::sort(found, {}, &RemoteSegment::end);
    std::vector<RemoteSegment> candidates;  // those that contain the offset before `end`
    for (Offset end = committed_.to; end > committed_.from; end = chosen_.back().logical_start) {
      for (; !found.empty() && found.back().end >= end; found.pop_back()) candidates.push_back(found.back());
      std::erase_if(candidates, [end](const RemoteSegment& segment) { return segment.start >= end; });
      std::optional<RemoteSegment> best = STROM_CO_TRY(co_await choose(candidates, end));
      if (!best) best = placeholder({found.empty() ? committed_.from : found.back().end, end});
      best->logical_start = std::max(best->start, committed_.from);
      best->logical_end = end;
      chosen_.push_back(*std::move(best));
    }
    std::ranges::reverse(chosen_);
    co_return std::move(chosen_);
  }

 private:
  enum class Agreement : uint8_t { kDiffers, kUnknown, kSame };
  using Batch = std::optional<LogBatchHeader>;

  RemoteSegment placeholder(OffsetRange range) const {
    return {.id = fmt::format("{}{}", kPlaceholderPrefix, range.from),
            .start = range.from,
            .end = range.to,
            .max_timestamp = chosen_.empty() ? model::Timestamp(INT64_MAX) : chosen_.back().max_timestamp,
            .bytes = 1};
  }

  Task<Result<std::optional<RemoteSegment>>> choose(const std::vector<RemoteSegment>& candidates,
                                                    Offset end) {
    std::optional<RemoteSegment> best;
    std::tuple<bool, Agreement, int64_t, int64_t> best_rank;
    // Before a compacted segment, the original one may have records whose tombstones are gone.
    const bool is_in_base = !chosen_.empty() && chosen_.back().compacted;
    for (const RemoteSegment& segment : candidates) {
      const Agreement agreement = STROM_CO_TRY(co_await compare(segment));
      if (agreement == Agreement::kDiffers) continue;
      // It was not committed, and nothing shows that its rows are those of this log.
      if (agreement == Agreement::kUnknown && segment.end > committed_.to) continue;
      int64_t time = -1;
      if (candidates.size() > 1) time = STROM_CO_TRY(co_await time_of(segment, end - 1));
      const std::tuple rank(is_in_base && segment.compacted, agreement, time, -segment.start.value);
      if (best && rank <= best_rank) continue;
      best = segment;
      best_rank = rank;
    }
    co_return best;
  }

  // The commit timestamp at `offset`, or -1. Compacted segments share theirs, so the file's time tells which
  // round came last.
  Task<Result<int64_t>> time_of(const RemoteSegment& segment, Offset offset) {
    if (!segment.compacted) {
      const Batch batch = STROM_CO_TRY(co_await remote_batch(segment, offset));
      co_return batch ? batch->commit_timestamp.value : -1;
    }
    const auto entries =
        STROM_CO_TRY(co_await store_.files().list(store_.loop(), directory_ + "/" + segment.id));
    const fs::FileEntry* records = find_entry(
        entries, model::local_paths::log_file(model::local_paths::LogFileKind::kLog, segment.start));
    co_return records != nullptr ? records->modified_ms : -1;
  }

  // Two logs that have the same batch at an offset also have the same batches before it.
  Task<Result<Agreement>> compare(const RemoteSegment& segment) {
    if (segment.compacted) co_return Agreement::kUnknown;
    const Offset offset = std::min(segment.end, std::max(local_.end_offset(), committed_.to)) - 1;
    const Batch known = STROM_CO_TRY(co_await known_batch(offset));
    if (!known) co_return Agreement::kUnknown;
    const Batch own = STROM_CO_TRY(co_await remote_batch(segment, offset));
    if (!own) co_return Agreement::kUnknown;
    const bool same = own->base_offset == known->base_offset && own->crc == known->crc &&
                      own->commit_timestamp == known->commit_timestamp;
    co_return same ? Agreement::kSame : Agreement::kDiffers;
  }

  Task<Result<Batch>> known_batch(Offset offset) {
    if (offset >= local_.start_offset() && offset < local_.end_offset()) {
      const auto read =
          co_await local_.read({.from = offset, .upper_bound = Offset(INT64_MAX), .max_bytes = 1});
      if (!read.ok()) co_return Batch();
      const auto header = LogBatchHeader::parse(read->records.view());
      co_return header.ok() ? Batch(*header) : Batch();
    }
    const auto holder = std::ranges::partition_point(
        chosen_, [offset](const RemoteSegment& segment) { return segment.logical_start > offset; });
    if (holder == chosen_.end() || offset >= holder->logical_end || is_placeholder(*holder) ||
        holder->compacted)
      co_return Batch();
    co_return co_await remote_batch(*holder, offset);
  }

  // Returns nothing if the file is corrupt there.
  Task<Result<Batch>> remote_batch(const RemoteSegment& segment, Offset offset) {
    SegmentReader reader(store_.loop(), store_.files(), nullptr, directory_, segment);
    const auto header = co_await reader.header_of(offset);
    if (header.ok()) co_return Batch(*header);
    if (header.code() == ErrorCode::kCorruptRecord) co_return Batch();
    co_return header.error();
  }

  LogStore& store_;
  log::Log& local_;
  const std::string directory_;
  const OffsetRange committed_;
  std::vector<RemoteSegment> chosen_;  // newest first
};

OffsetRange committed_range(const model::RemoteLogNode& node, const std::vector<RemoteSegment>& found,
                            Offset local_start) {
  OffsetRange range{start_in_manifest_name(node.manifest_path).value_or(Offset(0)), node.end};
  if (node.end < Offset(0)) range.from = local_start;
  for (const RemoteSegment& segment : found) {
    if (segment.end <= node.end || segment.start >= local_start) continue;
    // The local log has deleted it, so the node is older than the directory, as after a restore.
    range.from = std::min(range.from, segment.start);
    range.to = std::max(range.to, local_start);
  }
  return range;
}

}  // namespace

bool is_placeholder(const RemoteSegment& segment) { return segment.id.starts_with(kPlaceholderPrefix); }

Task<Result<std::vector<std::string>>> list_segments(LogStore& store, std::string directory) {
  std::vector<std::string> names;
  for (fs::FileEntry& entry : STROM_CO_TRY(co_await store.files().list(store.loop(), directory))) {
    if (entry.is_directory && entry.name != model::remote_paths::kManifestDir)
      names.push_back(std::move(entry.name));
  }
  std::ranges::sort(names);
  co_return names;
}

Task<Result<std::optional<RemoteSegment>>> describe_segment(LogStore& store, std::string directory,
                                                            std::string id) {
  RemoteSegment segment{.id = id};
  if (model::invalid_name_reason(id) || is_placeholder(segment)) co_return std::optional<RemoteSegment>();
  const auto entries = STROM_CO_TRY(co_await store.files().list(store.loop(), directory + "/" + id));
  for (const fs::FileEntry& entry : entries) {
    const auto file = model::local_paths::parse_log_file(entry.name);
    if (!file || file->kind != model::local_paths::LogFileKind::kLog || entry.size > INT32_MAX ||
        file->offset > Offset(INT64_MAX - INT32_MAX)) {
      continue;
    }
    segment.start = segment.logical_start = file->offset;
    segment.end = segment.logical_end = file->offset + INT32_MAX;
    segment.bytes = entry.size;
    SegmentReader reader(store.loop(), store.files(), nullptr, directory, segment);
    const SegmentReader::End end = STROM_CO_TRY(co_await reader.find_end());
    if (end.at.position == 0) continue;
    segment.end = segment.logical_end = end.at.offset;
    segment.bytes = end.at.position;
    segment.max_timestamp = end.timestamp;
    if (time_in_base(end.last) != model::kNoTimestamp) segment.compacted.emplace();
    segment.transactions.is_unknown = !segment.compacted && end.last.schema == model::kKafkaSchema;
    co_return std::optional(std::move(segment));
  }
  co_return std::optional<RemoteSegment>();
}

Task<Result<std::vector<RemoteSegment>>> rebuild_segments(LogStore& store, log::Log& local,
                                                          std::string directory, model::RemoteLogNode node) {
  std::vector<RemoteSegment> found;
  for (std::string& id : STROM_CO_TRY(co_await list_segments(store, directory))) {
    if (auto segment = STROM_CO_TRY(co_await describe_segment(store, directory, std::move(id))))
      found.push_back(*std::move(segment));
  }
  SegmentChain chain(store, local, std::move(directory), committed_range(node, found, local.start_offset()));
  co_return co_await chain.build(std::move(found));
}

}  // namespace strom::remote

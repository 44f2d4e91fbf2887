#include "server/backup/restore_salvage.h"

#include <algorithm>

#include "format/log_batch.h"
#include "format/log_batch_builder.h"
#include "model/remote_log_paths.h"
#include "remote/loss.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"

namespace strom::server::backup {

using async::Task;
using model::Offset;
using model::RemoteSegment;

namespace {

constexpr int64_t kOffsetsPerFiller = 1 << 18;

std::string salvaged_id(Offset offset) { return fmt::format("{}{:012x}", kSalvagedPrefix, offset.value); }

struct BucketSalvage {
  fs::FileSystem& files;
  async::EventLoop& loop;
  BucketQuery query;
  std::string directory;
  model::Timestamp now;
  remote::FilesBySegment listing = {};
  model::RemoteLogManifest manifest = {};
  std::vector<std::string> losses = {};

  std::string file_of(const RemoteSegment& segment) const {
    return remote::segment_file(directory, segment, model::local_paths::LogFileKind::kLog);
  }

  // The restore writes only files that it has verified.
  bool is_lost(const RemoteSegment& segment) {
    const std::string path = file_of(segment);
    return remote::find_entry(listing[segment.id], path.substr(path.rfind('/') + 1)) == nullptr;
  }

  Task<Status> undo_earlier_attempt() {
    listing = STROM_CO_TRY(co_await remote::list_bucket_files(files, loop, directory));
    for (const auto& [id, entries] : listing) {
      for (const fs::FileEntry& entry : entries) {
        if (id.starts_with(kSalvagedPrefix) || entry.name.starts_with(kSalvagedPrefix))
          STROM_CO_TRY(co_await files.remove(loop, fmt::format("{}/{}/{}", directory, id, entry.name)));
      }
    }
    std::erase_if(listing, [](const auto& entry) { return entry.first.starts_with(kSalvagedPrefix); });
    co_return Status();
  }

  // A copy has only committed segments, so all that are there belong to the lost manifest.
  Task<Status> describe_segments() {
    std::vector<RemoteSegment> found;
    for (const auto& [id, entries] : listing) {
      for (const fs::FileEntry& entry : entries) {
        if (!entry.name.ends_with(".log")) continue;
        const auto content =
            STROM_CO_TRY(co_await files.read(loop, fmt::format("{}/{}/{}", directory, id, entry.name)));
        if (!content) continue;
        RemoteSegment segment{};
        segment.id = id;
        segment.bytes = content->size();
        format::LogBatchIterator batches(*content, format::PartialTail::kError);
        while (STROM_CO_TRY(batches.next())) {
          if (batches.position() == 0) segment.start = segment.logical_start = batches.batch().base_offset();
          segment.end = segment.logical_end = batches.batch().next_offset();
          segment.max_timestamp = batches.batch().commit_timestamp();
        }
        found.push_back(std::move(segment));
      }
    }
    std::ranges::sort(found, {}, &RemoteSegment::start);
    for (RemoteSegment& segment : found) manifest.append(std::move(segment));
    co_return Status();
  }

  // An empty batch takes one offset. KV recovery knows these by their append-only flag.
  Task<Status> fill(Offset from, Offset to, model::Timestamp time) {
    if (from >= to) co_return Status();
    losses.push_back(fmt::format("the changes at offsets {} to {} are left out", from, to - 1));
    Buffer batch = format::LogBatchBuilder(format::LogBatchSpec()).finish();
    while (from < to) {
      const Offset end(std::min(to.value, from.value + kOffsetsPerFiller));
      RemoteSegment segment{salvaged_id(from), from, end, from, end, time};
      Buffer content;
      for (; from < end; from = from.next()) {
        format::stamp(batch, from, time);
        content.insert(content.end(), batch.begin(), batch.end());
      }
      segment.bytes = content.size();
      STROM_CO_TRY(co_await files.write(loop, file_of(segment), std::move(content)));
      manifest.segments.push_back(std::move(segment));
    }
    co_return Status();
  }

  // KV recovery and tiering need a changelog without gaps, from the snapshot on and up to the lake's end.
  Task<Status> fill_changelog(Offset snapshot) {
    const Offset lake_end = query.lake_end.value_or(Offset(0));
    const Offset end = std::max({Offset(0), manifest.copied_end, lake_end > snapshot ? lake_end : Offset(0)});
    Offset next = std::min(snapshot, manifest.start());
    model::Timestamp time = manifest.segments.empty() ? now : manifest.segments.front().max_timestamp;
    const std::vector<RemoteSegment> old = std::exchange(manifest.segments, {});
    for (const RemoteSegment& segment : old) {
      if (is_lost(segment)) continue;
      STROM_CO_TRY(co_await fill(next, segment.logical_start, time));
      manifest.segments.push_back(segment);
      next = segment.logical_end;
      time = segment.max_timestamp;
    }
    manifest.copied_end = end;
    co_return co_await fill(next, end, time);
  }

  // A log's rows are counted by their offsets, so it keeps only the newest run of intact segments.
  void trim_log() {
    const Offset old_end = manifest.copied_end;
    const Offset old_start = manifest.contiguous_start(old_end);
    if (std::erase_if(manifest.segments, [this](const RemoteSegment& one) { return is_lost(one); }) == 0)
      return;
    const Offset lake_end = query.lake_end.value_or(Offset(0));
    if (manifest.end() < lake_end) manifest.segments.clear();
    if (!manifest.segments.empty()) {
      manifest.copied_end = manifest.end();
    } else if (query.lake_end) {
      manifest.copied_end = lake_end;
    }
    const Offset start = manifest.contiguous_start(manifest.copied_end);
    losses.push_back(
        fmt::format("its log had the offsets from {} up to {}, and now has those from {} up to {}", old_start,
                    old_end, start, manifest.copied_end));
    if (query.lake_end && lake_end < start)
      losses.push_back(fmt::format("tiering needs `strom lake repair {} --accept-loss`", query.path.path));
  }

  Task<Status> run(Offset snapshot) {
    std::optional<Buffer> text;
    if (query.named_log) text = STROM_CO_TRY(co_await files.read(loop, query.named_log->manifest_path));
    if (text) {
      manifest = STROM_CO_TRY(model::RemoteLogManifest::parse_json(as_text(*text)));
    } else if (query.has_kv_store) {
      manifest.path = query.path;
      manifest.bucket = query.bucket;
      STROM_CO_TRY(co_await describe_segments());
      manifest.copied_end = std::max(manifest.end(), query.named_log ? query.named_log->end : Offset(0));
    } else {
      co_return Status();  // The leader rebuilds the manifest, and knows compacted segments.
    }
    const model::RemoteLogManifest before = manifest;
    if (query.has_kv_store) {
      STROM_CO_TRY(co_await fill_changelog(snapshot));
    } else {
      trim_log();
    }
    if (manifest == before && (text || !query.named_log)) co_return Status();
    if (manifest.copied_end != before.copied_end) manifest.writers = manifest.inline_writers = "";
    const std::string path = fmt::format("{}/{}/{}", directory, model::remote_paths::kManifestDir,
                                         remote::manifest_file_name(salvaged_id(Offset(0)), manifest));
    const std::string json = manifest.to_json();
    STROM_CO_TRY(co_await files.write(loop, path, Buffer(json.begin(), json.end())));
    if (text) STROM_CO_TRY(co_await files.remove(loop, query.named_log->manifest_path));
    query.named_log = model::RemoteLogNode{path, manifest.copied_end};
    co_return Status();
  }
};

}  // namespace

Task<Result<BucketFiles>> salvage_bucket(fs::FileSystem& files, async::EventLoop& loop,
                                         const std::vector<std::string>& roots, BucketQuery query,
                                         model::Timestamp now) {
  const std::string directory =
      query.named_log
          ? async::parent_path(async::parent_path(query.named_log->manifest_path))
          : async::join_path(roots.front(), model::remote_paths::log_bucket_dir(query.path, query.bucket));
  BucketSalvage salvage{files, loop, query, directory, now};
  STROM_CO_TRY(co_await salvage.undo_earlier_attempt());
  BucketFiles found = STROM_CO_TRY(co_await find_bucket_files(files, loop, roots, query));
  if (found.damage.empty()) co_return found;
  STROM_CO_TRY(
      co_await salvage.run(found.snapshots.empty() ? Offset(0) : found.snapshots.front().log_offset));
  found = STROM_CO_TRY(co_await find_bucket_files(files, loop, roots, salvage.query));
  for (const std::string& loss : salvage.losses)
    found.damage.push_back(fmt::format("bucket {} of {}: {}", query.bucket.bucket, query.path, loss));
  co_return found;
}

}  // namespace strom::server::backup

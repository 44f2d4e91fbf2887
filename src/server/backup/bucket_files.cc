#include "server/backup/bucket_files.h"

#include <algorithm>

#include "coordinator/discard_marker.h"
#include "coordinator/snapshot_files.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"
#include "remote/snapshot_restore.h"

namespace strom::server::backup {

using async::Task;
using model::Offset;
namespace remote_paths = model::remote_paths;

namespace {

struct FoundManifest {
  std::string directory;  // of the bucket
  std::string path;
  model::RemoteLogManifest manifest;
  int64_t modified_ms = 0;
};

class BucketSearch {
 public:
  BucketSearch(fs::FileSystem& files, async::EventLoop& loop, const std::vector<std::string>& roots,
               BucketQuery query)
      : files_(files), loop_(loop), roots_(roots), query_(std::move(query)) {}

  Task<Result<BucketFiles>> run() {
    STROM_CO_TRY(co_await find_log());
    if (query_.has_kv_store) {
      STROM_CO_TRY(co_await find_snapshots());
      check_kv_store();
    }
    co_return std::move(found_);
  }

 private:
  Task<Status> read_manifests(std::string directory);
  Status check_segments(const FoundManifest& candidate);
  Task<Status> skip_abandoned_manifests();
  const FoundManifest& choose_manifest();
  Task<Status> find_log();
  Task<Result<model::KvSnapshotNode>> check_snapshot(std::string directory, int64_t id);
  Task<Status> find_snapshots();
  void check_kv_store();
  void note_damage(std::string_view reason) {
    found_.damage.push_back(fmt::format("bucket {} of {}: {}", query_.bucket.bucket, query_.path, reason));
  }

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const std::vector<std::string>& roots_;
  const BucketQuery query_;
  std::vector<FoundManifest> manifests_;
  std::map<std::string, remote::FilesBySegment> listings_;  // by bucket directory
  bool has_segments_ = false;
  Offset log_start_{0};  // from where the adopted manifest has no gap
  BucketFiles found_;
};

Task<Status> BucketSearch::read_manifests(std::string directory) {
  remote::FilesBySegment& listing = listings_[directory];
  listing = STROM_CO_TRY(co_await remote::list_bucket_files(files_, loop_, directory));
  has_segments_ |= listing.size() > listing.count(remote_paths::kManifestDir);
  const std::string parent = async::join_path(directory, remote_paths::kManifestDir);
  for (const fs::FileEntry& entry : listing[std::string(remote_paths::kManifestDir)]) {
    if (!entry.name.ends_with(remote_paths::kManifestSuffix)) continue;
    const std::string path = async::join_path(parent, entry.name);
    const auto text = STROM_CO_TRY(co_await files_.read(loop_, path));
    if (!text) continue;
    auto manifest = model::RemoteLogManifest::parse_json(as_text(*text));
    if (manifest.ok() && manifest->bucket == query_.bucket) {
      manifests_.push_back({directory, path, *std::move(manifest), entry.modified_ms});
    } else {
      note_damage(fmt::format("the manifest {} is corrupt", path));
    }
  }
  co_return Status();
}

Status BucketSearch::check_segments(const FoundManifest& candidate) {
  remote::FilesBySegment& listing = listings_.at(candidate.directory);
  for (const model::RemoteSegment& segment : candidate.manifest.segments) {
    const std::string path =
        remote::segment_file(candidate.directory, segment, model::local_paths::LogFileKind::kLog);
    const fs::FileEntry* file = remote::find_entry(listing[segment.id], path.substr(path.rfind('/') + 1));
    if (file == nullptr) return make_error(ErrorCode::kCorruptRecord, "{} is missing", path);
    if (file->size != segment.bytes) {
      return make_error(ErrorCode::kCorruptRecord, "{} has {} bytes, expected {}", path, file->size,
                        segment.bytes);
    }
  }
  return {};
}

// A deposed leader can write a manifest after its successor has deleted the segments.
Task<Status> BucketSearch::skip_abandoned_manifests() {
  if (manifests_.empty()) co_return Status();
  // A listing is not atomic: while the old cluster runs, it may show a manifest but miss its last segment.
  if (const FoundManifest& first = manifests_.front(); !check_segments(first).ok())
    listings_[first.directory] =
        STROM_CO_TRY(co_await remote::list_bucket_files(files_, loop_, first.directory));
  const auto disproves_first = [this](const FoundManifest& other) {
    return other.manifest.disproves(manifests_.front().manifest);
  };
  while (!check_segments(manifests_.front()).ok() && std::ranges::any_of(manifests_, disproves_first))
    manifests_.erase(manifests_.begin());
  co_return Status();
}

// Returns the first complete one of those that reach furthest. A replaced manifest may outlast its segments.
const FoundManifest& BucketSearch::choose_manifest() {
  for (const FoundManifest& candidate : manifests_) {
    if (candidate.manifest.copied_end < manifests_.front().manifest.copied_end) break;
    if (check_segments(candidate).ok()) return candidate;
  }
  note_damage(check_segments(manifests_.front()).error().message);
  return manifests_.front();
}

Task<Status> BucketSearch::find_log() {
  const std::string relative = remote_paths::log_bucket_dir(query_.path, query_.bucket);
  for (const std::string& root : roots_)
    STROM_CO_TRY(co_await read_manifests(async::join_path(root, relative)));
  // Uploads move the end, expiry moves the start, and a repair replaces segments.
  std::ranges::sort(manifests_, std::greater(), [this](const FoundManifest& one) {
    const bool is_named = query_.named_log && query_.named_log->manifest_path == one.path;
    return std::tuple(one.manifest.copied_end, one.manifest.start(), one.modified_ms, is_named);
  });
  STROM_CO_TRY(co_await skip_abandoned_manifests());
  // A shorter manifest is never adopted: the later segments would be deleted as orphans. The leader's audit
  // deals with the damage that the operator has accepted.
  if (query_.named_log &&
      (manifests_.empty() || manifests_.front().manifest.copied_end < query_.named_log->end)) {
    note_damage(fmt::format("the manifest {} is missing", query_.named_log->manifest_path));
    found_.log = query_.named_log;
    co_return Status();
  }
  if (manifests_.empty()) {
    if (has_segments_) note_damage(fmt::format("{} has segments, but no manifest", relative));
    co_return Status();
  }
  const FoundManifest& adopted = choose_manifest();
  const model::RemoteLogManifest& manifest = adopted.manifest;
  // A leader continues at the node's end, which must not fall back when all segments have expired.
  const Offset end = manifest.segments.empty() ? manifest.copied_end : manifest.end();
  found_.log = model::RemoteLogNode{adopted.path, end};
  log_start_ = end > Offset(0) ? manifest.contiguous_start(end) : Offset(0);
  co_return Status();
}

Task<Result<model::KvSnapshotNode>> BucketSearch::check_snapshot(std::string directory, int64_t id) {
  const std::string document =
      fmt::format("{}/{}/{}", directory, remote_paths::snapshot_dir(id), remote_paths::kSnapshotDocument);
  const auto marker = STROM_CO_TRY(co_await files_.read(loop_, coordinator::discard_marker(document)));
  if (marker)
    co_return make_error(ErrorCode::kCorruptRecord, "KV snapshot {} was discarded by an accepted loss", id);
  model::KvSnapshot snapshot =
      STROM_CO_TRY(co_await remote::read_description(files_, loop_, document, query_.bucket));
  remote::follow_move(snapshot, document);
  STROM_CO_TRY(co_await coordinator::check_snapshot_files(files_, loop_, snapshot));
  co_return model::KvSnapshotNode{.id = id,
                                  .log_offset = snapshot.log_offset,
                                  .metadata_path = document,
                                  .bytes = snapshot.total_bytes(),
                                  .added_bytes = snapshot.incremental_bytes,
                                  .widened_to = snapshot.widened_to,
                                  .purged = snapshot.purged};
}

// Incomplete uploads and half-deleted snapshots are normal, and are skipped.
Task<Status> BucketSearch::find_snapshots() {
  std::map<int64_t, std::string, std::greater<>> directories;
  for (const std::string& root : roots_) {
    const std::string directory = async::join_path(root, remote_paths::kv_dir(query_.path, query_.bucket));
    for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_.list(loop_, directory))) {
      if (const auto id = remote_paths::parse_snapshot_dir(entry.name)) directories.emplace(*id, directory);
    }
  }
  if (!directories.empty()) found_.next_snapshot_id = directories.begin()->first + 1;
  std::string reason = fmt::format("KV snapshot {} is missing", query_.named_snapshot.value_or(0));
  for (const auto& [id, directory] : directories) {
    if (query_.ended_snapshots.contains(id)) continue;
    auto snapshot = co_await check_snapshot(directory, id);
    if (snapshot.ok()) {
      if (found_.snapshots.empty() || snapshot->log_offset <= found_.snapshots.back().log_offset)
        found_.snapshots.push_back(*std::move(snapshot));
    } else if (snapshot.code() != ErrorCode::kCorruptRecord) {
      co_return snapshot.error();
    } else if (id == query_.named_snapshot) {
      reason = snapshot.error().message;
      if (found_.snapshots.empty())
        found_.given_up[id] = fmt::format("{}/{}/{}", directory, remote_paths::snapshot_dir(id),
                                          remote_paths::kSnapshotDocument);
    }
  }
  if (query_.named_snapshot &&
      (found_.snapshots.empty() || found_.snapshots.front().id < *query_.named_snapshot))
    note_damage(reason);
  co_return Status();
}

void BucketSearch::check_kv_store() {
  auto& snapshots = found_.snapshots;
  const Offset newest = snapshots.empty() ? Offset(0) : snapshots.front().log_offset;
  if (newest < log_start_) {
    note_damage(
        fmt::format("its changelog starts at offset {}, and no KV snapshot reaches that", log_start_));
    return;
  }
  if (!query_.lake_end || !found_.log) return;
  // Tiering needs the changelog, so a lake table must not continue at a snapshot that lies past a gap.
  const Offset reach = std::max(found_.log->end, *query_.lake_end);
  const auto usable =
      std::ranges::find_if(snapshots, [&](const auto& one) { return one.log_offset <= reach; });
  if ((usable == snapshots.end() ? Offset(0) : usable->log_offset) < log_start_) return;
  for (const auto& one : std::span(snapshots.begin(), usable)) found_.given_up[one.id] = one.metadata_path;
  snapshots.erase(snapshots.begin(), usable);
}

}  // namespace

Offset BucketFiles::end() const {
  return std::max(
      {Offset(0), log ? log->end : Offset(0), snapshots.empty() ? Offset(0) : snapshots.front().log_offset});
}

Task<Result<BucketFiles>> find_bucket_files(fs::FileSystem& files, async::EventLoop& loop,
                                            const std::vector<std::string>& roots, BucketQuery query) {
  BucketSearch search(files, loop, roots, std::move(query));
  co_return co_await search.run();
}

}  // namespace strom::server::backup

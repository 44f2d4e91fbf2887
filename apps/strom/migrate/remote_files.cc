#include <algorithm>

#include "async/join.h"
#include "base/contains.h"
#include "base/remote_dirs.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"
#include "remote/segment_reader.h"
#include "remote/snapshot_restore.h"
#include "strom/migrate/checks.h"

namespace strom::app::migrate {

using async::Task;

namespace {

constexpr size_t kFilesAtOnce = 16;

struct SizedFile {
  std::string path;
  uint64_t bytes = 0;
};

// Looks for files where the server does, so that a directory that was copied to remote.data.dir passes.
class RemoteFiles {
 public:
  RemoteFiles(fs::FileSystem& files, async::EventLoop& loop, const Options& options)
      : files_(files), loop_(loop) {
    for (RemoteDir& dir : remote_dirs(options).value()) listed_.push_back(std::move(dir.path));
  }

  Task<Result<model::RemoteLogManifest>> check_log(const Bucket& bucket) {
    const std::string& committed = bucket.state->remote_log->manifest_path;
    const std::string relative =
        fmt::format("/{}/{}/{}", model::remote_paths::log_bucket_dir(bucket.path, bucket.id),
                    model::remote_paths::kManifestDir, committed.substr(committed.rfind('/') + 1));
    const std::vector<std::string> candidates{root_of(bucket) + relative, committed,
                                              files_.root() + relative};
    for (const std::string& path : candidates) {
      const auto text = STROM_CO_TRY(co_await files_.read(loop_, path));
      if (!text) continue;
      auto manifest = STROM_CO_TRY(model::RemoteLogManifest::parse_json(as_text(*text)));
      const std::string directory = async::parent_path(async::parent_path(path));
      std::vector<SizedFile> segments;
      segments.reserve(manifest.segments.size());
      for (const model::RemoteSegment& segment : manifest.segments)
        segments.push_back(
            {remote::segment_file(directory, segment, model::local_paths::LogFileKind::kLog), segment.bytes});
      STROM_CO_TRY(co_await check_sizes(std::move(segments)));
      co_return manifest;
    }
    co_return make_error(ErrorCode::kStorage, "manifest {} not found", committed);
  }

  Task<Status> check_snapshot(const Bucket& bucket) {
    const std::string& recorded = bucket.state->snapshots.back().metadata_path;
    const Status checked = co_await check_snapshot_at(recorded, bucket.id);
    const size_t at = recorded.rfind("/" + model::remote_paths::kv_dir(bucket.path, bucket.id) + "/");
    if (checked.ok() || at == std::string::npos) co_return checked;
    const Status moved = co_await check_snapshot_at(files_.root() + recorded.substr(at), bucket.id);
    co_return moved.ok() ? moved : checked;
  }

 private:
  std::string root_of(const Bucket& bucket) const {
    if (!bucket.remote_data_dir || !contains(listed_, *bucket.remote_data_dir)) return files_.root();
    const auto root = files_.resolve_root(*bucket.remote_data_dir);
    return root.ok() ? *root : files_.root();
  }

  Task<Status> check_snapshot_at(std::string document, model::TableBucket bucket) {
    const model::KvSnapshot snapshot =
        STROM_CO_TRY(co_await remote::read_description(files_, loop_, document, bucket));
    const std::string from = async::parent_path(snapshot.location) + "/";
    const std::string to = async::parent_path(async::parent_path(document)) + "/";
    std::vector<SizedFile> parts;
    for (const model::KvSnapshotFile& file : snapshot.files())
      parts.push_back(
          {file.path.starts_with(from) ? to + file.path.substr(from.size()) : file.path, file.size});
    co_return co_await check_sizes(std::move(parts));
  }

  // Reads the last byte, which also shows that this identity may read the file.
  Task<Status> check_size(SizedFile file) {
    const uint64_t tail = std::min<uint64_t>(file.bytes, 1);
    const Buffer bytes = STROM_CO_TRY(co_await files_.read_range(loop_, file.path, file.bytes - tail, 2));
    if (bytes.size() == tail) co_return Status();
    co_return make_error(ErrorCode::kCorruptRecord, "{} is {} than the expected {} bytes", file.path,
                         bytes.size() < tail ? "shorter" : "longer", file.bytes);
  }

  Task<Status> check_sizes(std::vector<SizedFile> files) {
    const auto check = [this](SizedFile file) { return check_size(std::move(file)); };
    for (Status& checked : co_await async::for_each(loop_, std::move(files), kFilesAtOnce, check))
      STROM_CO_TRY(std::move(checked));
    co_return Status();
  }

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  std::vector<std::string> listed_;
};

// Strom serves remote segments only as far as they adjoin the local log.
void check_tiers_adjoin(const Bucket& bucket, const model::RemoteLogManifest& manifest,
                        const Servers& servers, Findings& findings) {
  if (manifest.segments.empty()) return;
  for (const auto& [id, server] : servers) {
    const auto log = server.logs.find(bucket.id);
    if (log == server.logs.end()) continue;
    const model::Offset first = manifest.contiguous_start(log->second.start);
    if (first > manifest.start()) {
      findings.error(
          "{} has a gap before offset {} on tablet server {}, so its remote rows from offset {} on would not "
          "be served; read them with Fluss, or wait until they have expired",
          bucket.name(), first, id, manifest.start());
    }
  }
}

}  // namespace

Task<RemoteTotals> check_remote_files(fs::FileSystem& files, async::EventLoop& loop, const Options& options,
                                      const std::vector<Bucket>& buckets, const Servers& servers,
                                      Findings& findings) {
  RemoteFiles remote(files, loop, options);
  RemoteTotals totals;
  for (const Bucket& bucket : buckets) {
    Status checked;
    if (bucket.state->remote_log) {
      const auto manifest = co_await remote.check_log(bucket);
      if (manifest.ok()) {
        totals.segments += manifest->segments.size();
        check_tiers_adjoin(bucket, *manifest, servers, findings);
      } else {
        checked = manifest.error();
      }
    }
    if (checked.ok() && !bucket.state->snapshots.empty()) {
      checked = co_await remote.check_snapshot(bucket);
      totals.snapshots += checked.ok() ? 1 : 0;
    }
    if (checked.ok()) continue;
    findings.error(
        "failed to read the remote files of {}: {}; check remote.data.dir and the options of its store",
        bucket.name(), checked.error().message);
    if (fs::is_transient(checked.error())) break;  // every other bucket would wait for the same store
  }
  co_return totals;
}

}  // namespace strom::app::migrate

// Commits of remote log manifests.
#include "coordinator/remote.h"
#include "model/remote_log_paths.h"

namespace strom::coordinator {

using async::Task;

// Reading the manifest shows that the coordinator and the leader share the remote directory.
Task<Status> Remote::check_manifest(const CommitRemoteLog& event) {
  STROM_CO_TRY(coordinator_.check(event));
  const std::string& path = event.node.manifest_path;
  const std::string expected =
      fmt::format("/{}/{}",
                  model::remote_paths::log_bucket_dir(coordinator_.state().find_bucket(event.bucket)->path(),
                                                      event.bucket),
                  model::remote_paths::kManifestDir);
  if (!async::parent_path(path).ends_with(expected)) {
    co_return make_error(ErrorCode::kCorruptRecord, "the manifest of bucket {} is stored in {}, expected …{}",
                         event.bucket, path, expected);
  }
  const auto text = STROM_CO_TRY(co_await files_.read(loop_, path));
  if (!text) {
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "manifest {} not found on the coordinator; remote.data.dir must be shared by all servers", path);
  }
  const auto manifest = STROM_CO_TRY(model::RemoteLogManifest::parse_json(as_text(*text)));
  if (manifest.bucket == event.bucket && manifest.end() == event.node.end) co_return Status();
  co_return make_error(ErrorCode::kCorruptRecord,
                       "manifest {} has bucket {} and end offset {}, expected {} and {}", path,
                       manifest.bucket, manifest.end(), event.bucket, event.node.end);
}

Task<Result<std::optional<Error>>> Remote::commit_manifest(CommitRemoteLog event) {
  // After a commit the leader deletes the bucket's other manifests, from which a restore would take later
  // rows.
  STROM_CO_TRY(co_await permits_.request());
  if (const Status valid = co_await check_manifest(event); !valid.ok())
    co_return std::optional(valid.error());
  const Status committed = co_await coordinator_.submit(std::move(event));
  if (committed.ok()) co_return std::optional<Error>();
  const ErrorCode code = committed.code();
  if (code == ErrorCode::kUnknownTableOrBucket || code == ErrorCode::kFencedLeaderEpoch ||
      code == ErrorCode::kInvalidUpdateVersion) {
    co_return std::optional(committed.error());
  }
  co_return committed.error();
}

}  // namespace strom::coordinator

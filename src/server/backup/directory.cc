#include "server/backup/directory.h"

#include <algorithm>

#include <nlohmann/json.hpp>
#include <sys/stat.h>

#include "base/contains.h"
#include "base/data_dirs.h"
#include "base/object_stores.h"
#include "base/remote_dirs.h"
#include "coordinator/lake/config.h"
#include "fs/uri.h"
#include "model/cluster_marker.h"
#include "model/json.h"

namespace strom::server::backup {

using async::Task;
using model::ClusterMarker;

namespace {

constexpr std::string_view kCheckpointSuffix = ".checkpoint";

std::optional<CheckpointId> parse_checkpoint_name(int64_t generation, std::string_view name) {
  const size_t dash = name.find('-');
  if (!name.ends_with(kCheckpointSuffix) || dash == std::string_view::npos) return std::nullopt;
  name.remove_suffix(kCheckpointSuffix.size());
  const auto epoch = parse_decimal(name.substr(0, dash));
  const auto number = parse_decimal(name.substr(dash + 1));
  if (!epoch || !number) return std::nullopt;
  return CheckpointId{.generation = generation, .number = *number, .epoch = *epoch};
}

bool is_within(const std::string& path, const std::string& directory) {
  return (path + "/").starts_with(async::join_path(directory, ""));
}

}  // namespace

std::string Progress::to_json() const {
  return fmt::format(R"({{"version":1,"generation":{},"number":{},"time":{},"recovery_point":{}}})",
                     generation, number, time.value, recovery_point.value);
}

Result<Progress> Progress::parse_json(std::string_view json) {
  constexpr ErrorCode kCode = ErrorCode::kCorruptRecord;
  const model::Json document = STROM_TRY(model::parse_json_object(json, kCode));
  const model::JsonObject object(document, kCode, "backup node");
  Progress progress;
  progress.generation = STROM_TRY(object.int32("generation"));
  progress.number = STROM_TRY(object.int64("number"));
  progress.time = model::Timestamp(STROM_TRY(object.int64("time")));
  progress.recovery_point = model::Timestamp(STROM_TRY(object.int64("recovery_point")));
  if (progress.generation < 1 || progress.number < 0 || progress.number > INT64_MAX / 2)
    return make_error(kCode, "backup node: invalid generation or checkpoint number");
  return progress;
}

Result<std::vector<std::string>> remote_roots(const Options& options, const fs::FileSystem& files) {
  std::vector<std::string> roots{files.root()};
  for (const RemoteDir& listed : STROM_TRY(remote_dirs(options))) {
    std::string root = STROM_TRY(files.resolve_root(listed.path));
    if (!contains(roots, root)) roots.push_back(std::move(root));
  }
  return roots;
}

Result<std::string> backup_root(const Options& options, const fs::FileSystem& files) {
  constexpr ErrorCode kCode = ErrorCode::kInvalidConfig;
  const std::string& given = options.get(option::kBackupDir);
  if (given.empty()) return std::string();
  auto root = files.resolve_root(given);
  if (!root.ok())
    return make_error(kCode,
                      "invalid strom.backup.dir '{}'; expected a path or s3://bucket/prefix, or the URI of "
                      "another object store",
                      given);
  if (!options.is_set(option::kRemoteDataDir) && options.get(option::kRemoteDataDirs).empty()) {
    return make_error(kCode,
                      "strom.backup.dir needs remote.data.dir, which holds the rows of a backup; set it to "
                      "storage that survives this server");
  }
  if (options.get(option::kRemoteLogTaskInterval).count() == 0)
    return make_error(kCode, "strom.backup.dir needs uploads; set remote.log.task-interval-duration above 0");
  std::vector<std::string> readable = STROM_TRY(remote_roots(options, files));
  const coordinator::LakeConfig lake(options, files.root(), true);
  for (const model::LakeFormat format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
    const std::string warehouse = lake.location(format);
    if (const auto found = files.resolve_root(warehouse); found.ok() && !warehouse.empty())
      readable.push_back(*found);
  }
  for (const std::string& remote : readable) {
    if (!is_within(canonical_uri(*root), canonical_uri(remote))) continue;
    return make_error(kCode,
                      "strom.backup.dir {} is inside the remote directory {}, which clients can read; "
                      "checkpoints hold password verifiers, so choose a directory outside it",
                      *root, remote);
  }
  for (const std::string& directory : STROM_TRY(data_dirs(options))) {
    const auto local = files.resolve_root(directory);
    if (!local.ok() || !is_within(*root, *local)) continue;
    return make_error(kCode,
                      "strom.backup.dir {} is inside the data directory {}; choose storage that survives "
                      "this server",
                      *root, *local);
  }
  return root;
}

Task<Result<std::optional<std::string>>> read_marker(fs::FileSystem& files, async::EventLoop& loop,
                                                     std::string directory, async::Deadline deadline) {
  const auto content =
      STROM_CO_TRY(co_await files.read(loop, async::join_path(directory, ClusterMarker::kFile), deadline));
  if (!content) co_return std::optional<std::string>();
  const auto marker = ClusterMarker::parse_json(as_text(*content));
  co_return marker.ok() ? std::optional(marker->id) : std::nullopt;
}

std::string cluster_of(const Nodes& nodes) {
  const auto marker = ClusterMarker::parse_json(data_of(nodes, ClusterMarker::kNode));
  return marker.ok() ? marker->id : std::string();
}

std::string Directory::path_of(const CheckpointId& id) const {
  return fmt::format("{}/{}/{}-{}{}", root_, id.generation, id.epoch, id.number, kCheckpointSuffix);
}

Task<Result<Directory::Listing>> Directory::list() const {
  std::vector<int64_t> generations;
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_.list(loop_, root_, deadline_))) {
    const auto generation = parse_decimal(entry.name);
    if (generation && entry.is_directory) generations.push_back(*generation);
  }
  std::ranges::sort(generations, std::greater());
  Listing listing;
  for (const int64_t generation : generations) {
    const std::string directory = fmt::format("{}/{}", root_, generation);
    for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_.list(loop_, directory, deadline_))) {
      listing.generation = std::max(listing.generation, generation);
      if (const auto id = parse_checkpoint_name(generation, entry.name)) listing.checkpoints.push_back(*id);
    }
    if (!listing.checkpoints.empty()) break;
  }
  std::ranges::sort(listing.checkpoints);
  co_return listing;
}

Task<Status> Directory::claim(std::string cluster) const {
  const auto found = STROM_CO_TRY(co_await read_marker(files_, loop_, root_, deadline_));
  if (found == cluster) co_return Status();
  if (found) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "strom.backup.dir {} belongs to cluster {}, expected {}; give each cluster its own",
                         root_, *found, cluster);
  }
  const std::string json = ClusterMarker{std::move(cluster)}.to_json();
  co_return co_await files_.write(loop_, async::join_path(root_, ClusterMarker::kFile),
                                  Buffer(json.begin(), json.end()), deadline_);
}

Task<Status> Directory::write(CheckpointId id, Buffer archive) const {
  if (archive.size() > kMaxArchiveBytes) {
    co_return make_error(ErrorCode::kRecordTooLarge, "the checkpoint has {} bytes, the limit is {}",
                         archive.size(), kMaxArchiveBytes);
  }
  // Checkpoints hold password verifiers. An existing directory keeps its mode; the write reports failures.
  if (const auto local = fs::local_path(path_of(id)); local.ok())
    ::mkdir(async::parent_path(*local).c_str(), 0700);
  co_return co_await files_.write(loop_, path_of(id), std::move(archive), deadline_);
}

Task<Result<Nodes>> Directory::read(CheckpointId id) const {
  auto nodes = STROM_CO_TRY(co_await read_archive(files_, loop_, path_of(id), deadline_));
  if (nodes) co_return *std::move(nodes);
  co_return make_error(ErrorCode::kStorage, "{} was just deleted; stop the coordinators that write to {}",
                       path_of(id), root_);
}

Task<Status> Directory::remove(fs::ReleasePermit permit, CheckpointId id) const {
  return fs::release(permit, files_, loop_, path_of(id), deadline_);
}

Task<Status> Directory::fence(int64_t generation) const {
  return files_.write(loop_, fmt::format("{}/{}/fence", root_, generation), {}, deadline_);
}

Task<Result<bool>> Directory::is_fenced(int64_t generation) const {
  const std::string path = fmt::format("{}/{}/fence", root_, generation);
  co_return STROM_CO_TRY(co_await files_.read(loop_, path, deadline_)).has_value();
}

}  // namespace strom::server::backup

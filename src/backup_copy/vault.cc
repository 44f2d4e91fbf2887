#include "backup_copy/vault.h"

#include <algorithm>
#include <ctime>

#include <fmt/chrono.h>
#include <sys/stat.h>

#include "base/object_stores.h"
#include "fs/transfer_budget.h"
#include "fs/uri.h"
#include "model/cluster_marker.h"
#include "objectstore/aws_transport.h"
#include "objectstore/s3_file_system.h"

namespace strom::backup_copy {

using async::Task;
using model::Timestamp;

namespace {

constexpr std::string_view kCheckpointSuffix = ".checkpoint";
constexpr std::string_view kTakeOverAdvice =
    ". If that one will never run again, you can instead stop the servers and run `strom cluster restore "
    "--take-over`";

std::string utc_text(Timestamp time) {
  const std::time_t seconds = time.value / 1000;
  std::tm parts{};
  if (time.value < 0 || gmtime_r(&seconds, &parts) == nullptr) return fmt::to_string(time.value);
  return fmt::format("{:%Y-%m-%d %H:%M:%S}.{:03}Z", parts, time.value % 1000);
}

// A new file system has lost+found, and a killed claim leaves its temporary file.
bool is_foreign(const fs::FileEntry& entry) {
  return entry.name != "lost+found" && !entry.name.starts_with(kMarkerFile) &&
         !entry.name.starts_with(objectstore::kProbePrefix);
}

}  // namespace

Address Address::parse(std::string_view text) {
  constexpr std::string_view kSeparator = "?config=";
  const size_t at = text.find(kSeparator);
  if (at == std::string_view::npos) return {.directory = std::string(text), .config_file = ""};
  return {.directory = std::string(text.substr(0, at)),
          .config_file = std::string(text.substr(at + kSeparator.size()))};
}

// The error leaves out the query, in which somebody may have put a secret.
Status Address::validate() const {
  const bool is_valid = is_object_uri(directory)
                            ? objectstore::parse_location(directory).ok()
                            : fs::local_path(directory).ok() && !directory.empty() && config_file.empty();
  if (is_valid && !directory.contains('?')) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid location of a copy '{}'; expected a directory, s3://BUCKET/PREFIX or "
                    "s3://BUCKET/PREFIX?config=FILE, or the same in another object store",
                    directory.substr(0, directory.find('?')));
}

namespace {

Result<std::unique_ptr<fs::FileSystem>> open_s3_store(async::Runtime& runtime, const std::string& directory,
                                                      const Options& options) {
  const auto configure = objectstore::S3FileSystem::configured_by(options);
  const std::optional<StoreKind> kind =
      is_object_uri(directory) ? store_kind_of(directory) : objectstore::Config::kind_in_use(options);
  objectstore::Config config = STROM_TRY(configure(kind.value_or(StoreKind::kS3)));
  auto transport = STROM_TRY(objectstore::make_aws_transport(config));
  return objectstore::S3FileSystem::open(runtime, directory, std::move(config), std::move(transport),
                                         configure);
}

Result<std::unique_ptr<fs::FileSystem>> with_budget(Result<std::unique_ptr<fs::FileSystem>> files,
                                                    const Options& options) {
  const auto bytes = static_cast<uint64_t>(options.get(option::kTransferMemory).bytes);
  if (files.ok()) (*files)->use_budget(fs::TransferBudget::create(bytes));
  return files;
}

}  // namespace

Result<std::unique_ptr<fs::FileSystem>> open_store(async::Runtime& runtime, const std::string& directory,
                                                   const Options& options) {
  const bool is_local = !is_object_uri(directory) && !objectstore::Config::is_enabled(options);
  return with_budget(
      is_local ? fs::open_file_system(runtime, directory) : open_s3_store(runtime, directory, options),
      options);
}

Result<Vault> Vault::open(async::Runtime& runtime, std::string_view address, const Options& options) {
  const Address parsed = Address::parse(address);
  STROM_TRY(parsed.validate());
  if (!is_object_uri(parsed.directory))
    return Vault(STROM_TRY(with_budget(fs::open_file_system(runtime, parsed.directory), options)));
  if (parsed.config_file.empty()) return Vault(STROM_TRY(open_store(runtime, parsed.directory, options)));
  const Options own = STROM_TRY(Options::from_settings(STROM_TRY(read_option_file(parsed.config_file))));
  if (!own.unknown_keys().empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{} has the unknown key {}; expected s3.* options, or those of another object store",
                      parsed.config_file, own.unknown_keys().front());
  }
  return Vault(STROM_TRY(with_budget(open_s3_store(runtime, parsed.directory, own), options)));
}

std::string Vault::path_of(const File& file) const { return async::join_path(root(), file.object); }

std::string Vault::path_of(Timestamp checkpoint) const {
  return async::join_path(root(), fmt::format("checkpoints/{}{}", checkpoint.value, kCheckpointSuffix));
}

Task<Result<std::optional<std::string>>> Vault::owner(async::EventLoop& loop) const {
  const std::string path = async::join_path(root(), kMarkerFile);
  const auto content = STROM_CO_TRY(co_await files_->read(loop, path));
  if (!content) co_return std::optional<std::string>();
  const auto marker = model::ClusterMarker::parse_json(as_text(*content));
  if (!marker.ok()) co_return make_error(ErrorCode::kCorruptRecord, "{} is corrupt; delete it", path);
  co_return std::optional(marker->id);
}

Task<Status> Vault::claim(async::EventLoop& loop, Identity cluster) const {
  std::optional<std::string> found = STROM_CO_TRY(co_await owner(loop));
  if (!found) {
    const auto entries = STROM_CO_TRY(co_await files_->list(loop, root()));
    // The checkpoints of a copy that has lost its marker name their cluster too.
    const auto times = STROM_CO_TRY(co_await list(loop));
    if (!times.empty()) {
      const Checkpoint newest = STROM_CO_TRY(co_await read(loop, times.back()));
      found = Identity(newest).name();
    } else if (const auto other = std::ranges::find_if(entries, is_foreign); other != entries.end()) {
      co_return make_error(ErrorCode::kInvalidConfig,
                           "{} contains {} and is not a copy of a backup; choose an empty directory", root(),
                           other->name);
    }
    const std::string marker = model::ClusterMarker{found.value_or(cluster.name())}.to_json();
    const std::string path = async::join_path(root(), kMarkerFile);
    const Buffer content(marker.begin(), marker.end());
    const Result<bool> created = co_await files_->create(loop, path, content);
    // Without conditional writes, only two first copies at the same moment could claim one directory.
    if (created.code() == ErrorCode::kInvalidConfig) {
      STROM_CO_TRY(co_await files_->write(loop, path, content));
    } else {
      STROM_CO_TRY(created);
    }
    found = STROM_CO_TRY(co_await owner(loop));
  }
  const auto newest = co_await choose(loop, std::nullopt);
  if (!newest.ok() && newest.code() != ErrorCode::kInvalidConfig &&
      newest.code() != ErrorCode::kCorruptRecord)
    co_return newest.error();
  // A clone passes, because a cluster that has returned to a cold copy of itself looks the same.
  const Identity other(found.value_or("unknown"), {}, "");
  // A copy may continue for a lost original, and under earlier releases it used the original's ID.
  const bool is_original = cluster.name().starts_with(other.name() + "/");
  if (!cluster.owns(other) && !(is_original && newest.ok() && cluster.may_follow(*newest))) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "{} holds copies of {}, expected {}; give each cluster its own directory{}", root(),
                         cluster.describe(other), cluster.name(), is_original ? kTakeOverAdvice : "");
  }
  // A copy holds secrets and rows. Existing directories keep their mode, and the writes report failures.
  if (const auto local = fs::local_path(root()); local.ok()) {
    for (const std::string_view name : {"checkpoints", "files"})
      ::mkdir(async::join_path(*local, name).c_str(), 0700);
  }
  co_return Status();
}

Task<Result<std::vector<Timestamp>>> Vault::list(async::EventLoop& loop) const {
  std::vector<Timestamp> times;
  const std::string directory = async::join_path(root(), "checkpoints");
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_->list(loop, directory))) {
    if (!entry.name.ends_with(kCheckpointSuffix)) continue;
    const auto time = parse_decimal(entry.name.substr(0, entry.name.size() - kCheckpointSuffix.size()));
    if (time) times.emplace_back(*time);
  }
  std::ranges::sort(times);
  co_return times;
}

Task<Result<Checkpoint>> Vault::read(async::EventLoop& loop, Timestamp time) const {
  const std::string path = path_of(time);
  const auto bytes = STROM_CO_TRY(co_await files_->read(loop, path));
  if (!bytes) co_return make_error(ErrorCode::kCorruptRecord, Cause::kNotFound, "{} not found", path);
  Result<Checkpoint> checkpoint = Checkpoint::parse(*bytes);
  if (checkpoint.code() == ErrorCode::kCorruptRecord)
    co_return in_context(checkpoint.error(), "{} is corrupt", path);
  if (!checkpoint.ok()) co_return in_context(checkpoint.error(), "failed to read {}", path);
  if (checkpoint->time != time) {
    co_return make_error(ErrorCode::kCorruptRecord, "{} holds the checkpoint of {}; was it renamed?", path,
                         utc_text(checkpoint->time));
  }
  co_return checkpoint;
}

Error Vault::no_checkpoint() const {
  return make_error(ErrorCode::kInvalidConfig,
                    "{} has no checkpoint; expected a directory that `strom backup copy` has filled", root());
}

Task<Result<Checkpoint>> Vault::choose(async::EventLoop& loop, std::optional<Timestamp> at) const {
  const std::vector<Timestamp> times = STROM_CO_TRY(co_await list(loop));
  if (times.empty()) co_return no_checkpoint();
  const auto after = at ? std::ranges::upper_bound(times, *at) : times.end();
  if (after == times.begin()) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "{} has no checkpoint from before {}; its oldest is of {}, and its newest of {}",
                         root(), utc_text(at.value_or(Timestamp())), utc_text(times.front()),
                         utc_text(times.back()));
  }
  co_return co_await read(loop, *std::prev(after));
}

Task<Result<std::optional<Checkpoint>>> Vault::last_of(async::EventLoop& loop, Identity cluster,
                                                       Timestamp time) const {
  std::vector<Timestamp> times = STROM_CO_TRY(co_await list(loop));
  for (; !times.empty(); times.pop_back()) {
    if (times.back() >= time) continue;
    auto checkpoint = co_await read(loop, times.back());
    if (!checkpoint.ok() && checkpoint.code() != ErrorCode::kCorruptRecord) co_return checkpoint.error();
    if (checkpoint.ok() && cluster.owns(Identity(*checkpoint)))
      co_return std::optional(*std::move(checkpoint));
  }
  co_return std::optional<Checkpoint>();
}

Task<Status> Vault::write(async::EventLoop& loop, const Checkpoint& checkpoint) const {
  Buffer bytes = checkpoint.encode();
  if (bytes.size() > kMaxArchiveBytes) {
    co_return make_error(ErrorCode::kRecordTooLarge, "the copy's checkpoint has {} bytes, the limit is {}",
                         bytes.size(), kMaxArchiveBytes);
  }
  // What a restore would refuse must not replace what it accepts.
  if (const auto parsed = Checkpoint::parse(bytes); !parsed.ok())
    co_return in_context(parsed.error(), "the copy's checkpoint is invalid");
  co_return co_await files_->write(loop, path_of(checkpoint.time), std::move(bytes));
}

}  // namespace strom::backup_copy

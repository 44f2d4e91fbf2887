#include "log/log_directory.h"

#include "async/boot_id.h"
#include "async/completion.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "log/disk_properties.h"
#include "log/journal.h"
#include "model/cluster_marker.h"
#include "model/store_generation.h"

namespace strom::log {

namespace paths = model::local_paths;
using async::join_path;

LogDirectory::LogDirectory(async::Runtime& runtime, FileCache& files, LogDirectoryConfig config)
    : runtime_(runtime),
      files_(files),
      config_(std::move(config)),
      failure_([this] { note_failure(); }),
      recovery_points_(runtime.disk(), join_path(config_.path, paths::kRecoveryPointCheckpoint)),
      high_watermarks_(runtime.disk(), join_path(config_.path, paths::kHighWatermarkCheckpoint)) {}

LogDirectory::~LogDirectory() = default;

Result<std::unique_ptr<LogDirectory>> LogDirectory::open(async::Runtime& runtime, FileCache& files,
                                                         LogDirectoryConfig config) {
  std::unique_ptr<LogDirectory> directory(new LogDirectory(runtime, files, std::move(config)));
  STROM_TRY(directory->start());
  return directory;
}

Status LogDirectory::start() {
  async::Disk& disk = runtime_.disk();
  STROM_TRY(disk.create_directories(path()));
  lock_ = STROM_TRY(disk.lock(join_path(path(), paths::kLockFile)));
  is_new_ = !disk.may_exist(join_path(path(), paths::kDiskProperties));
  STROM_TRY(load_identity());

  const std::string marker = join_path(path(), paths::kCleanShutdownMarker);
  started_clean_ = STROM_TRY(disk.status(marker)).has_value();
  failed_before_ = disk.may_exist(join_path(path(), paths::kFailureMarker));
  STROM_TRY(begin_incarnation());  // as long as the marker is there
  if (started_clean_) {
    STROM_TRY(disk.remove(marker));
    STROM_TRY(disk.sync_directory(path()));
  }

  recovery_points_lost_ = !STROM_TRY(load_checkpoint(recovery_points_));
  STROM_TRY(load_checkpoint(high_watermarks_));
  STROM_TRY(load_checkpoint(leader_epochs_->file()));
  STROM_TRY(remove_temporary_files());
  STROM_TRY(find_buckets());
  const Trust trust = started_clean_ ? Trust::kAll : kept_by_system_ ? Trust::kWritten : Trust::kSynced;
  for (const FoundBucket& found : found_)
    logs_[found.bucket] = {.path = found.path, .trust = trust, .unchecked = trust == Trust::kSynced};
  unchecked_ = trust == Trust::kSynced ? logs_.size() : 0;
  return start_writers();
}

size_t LogDirectory::writer_count() const {
  const size_t writers = config_.threads.writers > 0 ? config_.threads.writers : (runtime_.shards() + 1) / 2;
  return std::min(writers, runtime_.shards());
}

Status LogDirectory::start_writers() {
  if (config_.sync_before_ack) group_sync_ = std::make_unique<GroupSync>(runtime_, config_.threads.syncs);
  for (size_t number = 0; number < writer_count(); ++number) {
    Journal* journal = nullptr;
    if (group_sync_) {
      auto file = STROM_TRY(runtime_.disk().open(journal_path(path(), number), async::OpenMode::kReadWrite));
      Journal::Environment environment{runtime_, *group_sync_, failure_, path(), config_.journal_bytes};
      journal =
          journals_.emplace_back(std::make_unique<Journal>(std::move(environment), std::move(file))).get();
    }
    writers_.push_back(std::make_unique<AppendWriter>(runtime_.make_writer("log-writer"), files_, failure_,
                                                      group_sync_.get(), journal));
  }
  return {};
}

AppendWriter& LogDirectory::writer(const async::EventLoop& loop) {
  size_t shard = 0;
  while (shard < runtime_.shards() && &runtime_.loop(shard) != &loop) ++shard;
  return *writers_[shard % writers_.size()];
}

uint64_t LogDirectory::pending_bytes() const {
  uint64_t bytes = 0;
  for (const auto& writer : writers_) bytes += writer->pending_bytes();
  return bytes;
}

uint64_t LogDirectory::completed_rounds() const {
  uint64_t rounds = 0;
  for (const auto& writer : writers_) rounds += writer->completed_rounds();
  return rounds;
}

Status LogDirectory::load_identity() {
  // The server's checks skip a marker that they cannot read, so these logs may be another cluster's.
  for (const std::string_view name : {model::ClusterMarker::kFile, model::StoreGeneration::kFile}) {
    const auto marker = runtime_.disk().read_file(join_path(path(), name), 64 << 10);
    if (marker.cause() == Cause::kDenied || marker.cause() == Cause::kIo) return marker.error();
  }
  const std::string file = join_path(path(), paths::kDiskProperties);
  if (runtime_.disk().may_exist(file)) {
    Buffer content = STROM_TRY(runtime_.disk().read_file(file, 64 << 10));
    auto parsed = parse_disk_properties(as_text(content));
    if (!parsed.ok()) {
      log_warn("log", "recreating corrupt file path={} reason={}", file, parsed.error().message);
      return make_identity(file);
    }
    if (parsed->server != config_.server) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{} belongs to server {}, but this is server {}; use another data directory, or set "
                        "tablet-server.id to {}",
                        file, parsed->server, config_.server, parsed->server);
    }
    disk_id_ = parsed->disk_id;
    return {};
  }
  return make_identity(file);
}

Status LogDirectory::make_identity(const std::string& file) {
  disk_id_ = make_uuid(runtime_.random(), runtime_.random());
  return runtime_.disk().replace_file(file, as_bytes(render_disk_properties({disk_id_, config_.server})));
}

Status LogDirectory::begin_incarnation() {
  async::Disk& disk = runtime_.disk();
  const std::string file = join_path(path(), paths::kIncarnation);
  std::optional<DirectoryLife> last;
  if (disk.may_exist(file)) {
    const Buffer content = STROM_TRY(disk.read_file(file, 64 << 10));
    auto parsed = DirectoryLife::parse_json(as_text(content));
    if (parsed.ok()) {
      last = std::move(*parsed);
    } else {
      log_warn("log", "recreating corrupt file path={} reason={}", file, parsed.error().message);
    }
  }
  STROM_TRY(recover_from_journals(last));
  if (last) last_start_ = last->life.incarnation;
  const DirectoryStart start{.now = model::Timestamp(runtime_.clock().wall_ms()),
                             .boot_id = async::read_boot_id(disk),
                             .is_new = is_new_,
                             .stopped_in_order = started_clean_,
                             .failed_before = failed_before_,
                             .sync_before_ack = config_.sync_before_ack};
  life_ = begin_life(last, start);
  life_.journals = config_.sync_before_ack ? writer_count() : 0;
  checked_ = life_.checked;
  // With group commit all that counts is on stable storage, and a start leaves it so.
  kept_by_system_ = !config_.sync_before_ack && has_all_that_was_written(last, start);
  STROM_TRY(disk.replace_file(file, as_bytes(life_.to_json())));
  return remove_journals(disk, path(), life_.journals);
}

// Replays the journals of the last process, and leaves empty ones. Journals that its incarnation file does
// not count are stale: an older release has used the directory since.
Status LogDirectory::recover_from_journals(std::optional<DirectoryLife>& last) {
  async::Disk& disk = runtime_.disk();
  const size_t found = STROM_TRY(count_journals(disk, path()));
  const size_t current = started_clean_ ? 0 : last ? last->journals : found;
  if (!STROM_TRY(replay_journals(aside(), current)) && last) {
    last->synced = false;  // This is recorded before the evidence is cleared.
    STROM_TRY(disk.replace_file(join_path(path(), paths::kIncarnation), as_bytes(last->to_json())));
  }
  STROM_TRY(set_journals_aside(disk, path(), current));
  return clear_journals(disk, path(), std::max(found, config_.sync_before_ack ? writer_count() : 0));
}

Status LogDirectory::join(const model::ServerLife& life, std::vector<std::string> companions) {
  if (life == life_.life && companions == life_.companions) return {};
  life_.life = life;
  life_.companions = std::move(companions);
  return runtime_.disk().replace_file(join_path(path(), paths::kIncarnation), as_bytes(life_.to_json()));
}

Status LogDirectory::set_stamp(model::Incarnation stamp) {
  life_.stamp = stamp;
  life_.checked = checked_;
  return runtime_.disk().replace_file(join_path(path(), paths::kIncarnation), as_bytes(life_.to_json()));
}

// Half of a small file that a crash kept from taking its place.
Status LogDirectory::remove_temporary_files() {
  for (std::string_view name : {paths::kDiskProperties, paths::kIncarnation, paths::kRecoveryPointCheckpoint,
                                paths::kHighWatermarkCheckpoint, kLeaderEpochsFile}) {
    STROM_TRY(runtime_.disk().remove(join_path(path(), name) + ".tmp"));
  }
  return {};
}

Result<bool> LogDirectory::load_checkpoint(OffsetCheckpoint& checkpoint) {
  Status status = checkpoint.load();
  // The file may be intact, and without it recovery or an election could give up committed rows.
  if (status.cause() == Cause::kIo || status.cause() == Cause::kDenied) return status.error();
  if (!status.ok()) log_warn("log", "ignoring unreadable checkpoint reason={}", status.error().message);
  return status.ok();
}

std::string LogDirectory::bucket_path(const model::PhysicalTablePath& table,
                                      const model::TableBucket& bucket) const {
  return join_path(path(), paths::log_dir(table, bucket));
}

std::string LogDirectory::state_path(const model::PhysicalTablePath& table,
                                     const model::TableBucket& bucket) const {
  return join_path(path(), paths::kv_dir(table, bucket));
}

void LogDirectory::take_offline(const Error& reason) {
  if (failure_.set(reason))
    log_error("log", "data directory is offline path={} reason={}", path(), reason.message);
}

// The marker need not be durable: it is about what this machine holds in memory.
void LogDirectory::note_failure() {
  runtime_.pool().submit([&disk = runtime_.disk(), marker = join_path(path(), paths::kFailureMarker)] {
    (void)disk.open(marker, async::OpenMode::kCreate);
  });
  config_.went_offline();
}

// Once each log that a start after a loss found was recovered, a killed process loses nothing again: not even
// when a write or sync had failed, since what is recovered then is written once more and synced.
Status LogDirectory::note_checked() {
  std::lock_guard noting(checked_mutex_);
  if (checked_ || offline()) return {};
  {
    std::lock_guard lock(logs_mutex_);
    if (unchecked_ > 0) return {};
  }
  async::Disk& disk = runtime_.disk();
  const std::string marker = join_path(path(), paths::kFailureMarker);
  STROM_TRY(disk.remove(marker));
  if (offline()) {  // meanwhile: the marker that was removed may have been the new one
    STROM_TRY(disk.open(marker, async::OpenMode::kCreate));
    return {};
  }
  DirectoryLife life = life_;
  life.checked = true;
  STROM_TRY(disk.replace_file(join_path(path(), paths::kIncarnation), as_bytes(life.to_json())));
  checked_ = true;
  return {};
}

async::Task<Status> LogDirectory::write_down(async::EventLoop& loop, std::function<Status()> write) {
  if (auto failed = offline()) co_return *failed;
  Status status = co_await async::run_on(runtime_.pool(), loop, std::move(write));
  if (!status.ok()) take_offline(status.error());
  co_return status;
}

async::Task<Status> LogDirectory::checkpoint_recovery_points(async::EventLoop& loop) {
  return write_down(loop, [this]() -> Status {
    STROM_TRY(recovery_points_.write());
    return note_checked();
  });
}

async::Task<Status> LogDirectory::checkpoint_high_watermarks(async::EventLoop& loop) {
  return write_down(loop, [this]() -> Status {
    STROM_TRY(high_watermarks_.write());
    return leader_epochs_->file().write();
  });
}

async::Task<Status> LogDirectory::remove_bucket(async::EventLoop& loop, model::TableBucket bucket,
                                                std::string path) {
  co_return co_await async::run_on(runtime_.pool(), loop, [this, bucket, path = std::move(path)] {
    return remove_log_directory(bucket, path);
  });
}

async::Task<void> LogDirectory::wipe_journals(async::EventLoop& loop) {
  for (const auto& journal : journals_) {
    const auto wiped = std::make_shared<async::Completion<bool>>(loop);
    journal->wipe([wiped](const Status&) { wiped->set(true); });
    co_await wiped->get();
  }
}

async::Task<Status> LogDirectory::shut_down(async::EventLoop& loop) {
  if (auto failed = offline()) co_return *failed;
  co_return co_await async::run_on(runtime_.pool(), loop, [this] { return finish(); });
}

Status LogDirectory::finish() {
  STROM_TRY(recovery_points_.write());
  STROM_TRY(high_watermarks_.write());
  STROM_TRY(leader_epochs_->file().write());
  {
    std::lock_guard lock(logs_mutex_);
    for (const auto& [bucket, log] : logs_) {
      if (log.trust == Trust::kAll) continue;
      log_warn("log", "unclean shutdown, a log was not closed cleanly path={} bucket={}", path(), bucket);
      return {};
    }
  }
  for (const auto& journal : journals_) STROM_CHECK(journal->empty(), "a closed log is still in a journal");
  STROM_TRY(runtime_.disk().remove(join_path(path(), paths::kFailureMarker)));
  auto marker = STROM_TRY(
      runtime_.disk().open(join_path(path(), paths::kCleanShutdownMarker), async::OpenMode::kCreate));
  STROM_TRY(marker->sync());
  STROM_TRY(runtime_.disk().sync_directory(path()));
  // Only after the marker: without it, a missing journal counts as a loss.
  return remove_journals(runtime_.disk(), path(), 0);
}

}  // namespace strom::log

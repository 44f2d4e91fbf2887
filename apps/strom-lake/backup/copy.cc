#include "copy.h"

#include "base/object_stores.h"
#include "capture.h"
#include "fs/ownership.h"
#include "model/store_settings.h"
#include "text/progress.h"

namespace strom::app {

namespace {

// The pool reads lake files, and the remote threads read and write directories.
constexpr async::SystemRuntime::Config kCopyThreads{.shards = 1, .pool_threads = 16, .remote_threads = 8};
constexpr int kTransferAttempts = 10;

// The other keys of a server's file may be invalid on this machine.
Result<Options> store_options_of(const model::Properties& given) {
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : model::general_store_settings(given))
    settings.push_back({key, value, "configuration"});
  return Options::from_settings(settings);
}

std::vector<backup_copy::File*> files_to_store(backup_copy::Checkpoint& checkpoint) {
  std::vector<backup_copy::File*> files;
  files.reserve(checkpoint.files.size());
  for (backup_copy::File& file : checkpoint.files) files.push_back(&file);
  for (backup_copy::TableCopy& table : checkpoint.tables) {
    for (backup_copy::File& file : table.files) files.push_back(&file);
    if (!table.lake) continue;
    for (backup_copy::File& file : table.lake->files) files.push_back(&file);
  }
  return files;
}

class BackupCopy {
 public:
  BackupCopy(admin::Session& session, const CopyRequest& request)
      : session_(session),
        request_(request),
        hold_(session, static_cast<int64_t>(id_), request.interrupted),
        lakes_(runtime_, session.connection(), request.options) {}

  Result<CopySummary> run() {
    const Options options = STROM_TRY(store_options_of(request_.options));
    const backup_copy::Vault vault =
        STROM_TRY(backup_copy::Vault::open(runtime_, request_.destination, options));
    const client::HoldResponse cluster = STROM_TRY(hold_.take(vault.root(), [&](const std::string& other) {
      request_.warn(fmt::format("waiting until the copy to {} has ended, or its hold has lapsed", other));
    }));
    const Status copied = copy_under_hold(vault, cluster, options);
    // After a lapse, the pins are those of the next run.
    if (copied.ok() || hold_.stands()) std::ranges::for_each(lakes_.unpin_all(), request_.warn);
    // A file is missing after a lapse, but the lapse is the cause.
    if (copied.code() == ErrorCode::kCorruptRecord) STROM_TRY(hold_.renew());
    STROM_TRY(Status(copied));
    STROM_TRY(hold_.release(captured_at_));
    return summary_;
  }

 private:
  template <class F>
  auto wait_for(F make) {
    return async::run_blocking(loop(), make);
  }
  async::EventLoop& loop() { return runtime_.loop(0); }

  Result<std::unique_ptr<fs::FileSystem>> open_original(const client::HoldResponse& cluster,
                                                        const Options& options) {
    std::string directory = cluster.backup_dir;
    for (const std::string& root : cluster.roots) {
      if (is_object_uri(root)) directory = root;
    }
    return backup_copy::open_store(runtime_, directory, options);
  }

  Status copy_under_hold(const backup_copy::Vault& vault, const client::HoldResponse& cluster,
                         const Options& options) {
    const auto files = STROM_TRY(open_original(cluster, options));
    const backup_copy::Original original{*files, loop(), cluster.roots};
    const auto claim = [&](const backup_copy::Nodes& nodes) -> Status {
      const backup_copy::Identity identity(cluster.cluster, nodes, cluster.roots.at(0));
      STROM_TRY(wait_for([&] { return vault.claim(loop(), identity); }));
      std::ranges::for_each(ownership_warnings_, request_.warn);
      return {};
    };
    std::vector<std::string> warnings;
    CapturedState state = STROM_TRY(capture_state({hold_, lakes_, original, warnings, claim}, cluster));
    std::ranges::for_each(warnings, request_.warn);
    backup_copy::Checkpoint& checkpoint = state.checkpoint;
    captured_at_ = checkpoint.time;
    backup_copy::Run run(vault, loop(), id_, [this] { return hold_.check(); });
    STROM_TRY(wait_for([&] { return run.open(); }));
    // An original that was presumed lost may have added a checkpoint during the capture. The commit notices
    // only later ones.
    STROM_TRY(wait_for([&] { return vault.claim(loop(), backup_copy::Identity(checkpoint)); }));
    STROM_TRY(store_files(run, original, state));
    STROM_TRY(hold_.renew());
    STROM_TRY(wait_for([&] { return run.commit(checkpoint); }));
    STROM_TRY(hold_.renew());
    const auto expired = wait_for([&] { return run.expire(checkpoint, request_.keep); });
    if (!expired.ok())
      return in_context(expired.error(), "the copy is complete, but failed to expire older ones");
    std::ranges::for_each(run.warnings(), request_.warn);
    summary_.destination = vault.root();
    summary_.time = checkpoint.time;
    summary_.recovery_point = checkpoint.recovery_point;
    summary_.expired = *expired;
    for (const backup_copy::TableCopy& table : checkpoint.tables)
      summary_.tables += table.path.database == model::kSystemDatabase ? 0 : 1;
    for (const backup_copy::File* file : checkpoint.all_files()) {
      ++summary_.files;
      summary_.bytes += file->content.size;
    }
    return {};
  }

  // The hold keeps neither the files of a producer that ends, nor a lake table that is purged or moved.
  Status store_files(backup_copy::Run& run, const backup_copy::Original& original, CapturedState& state) {
    backup_copy::Checkpoint& checkpoint = state.checkpoint;
    Status stored;
    for (int attempt = 0; attempt < kTransferAttempts; ++attempt) {
      const size_t producer_files = checkpoint.files.size();
      STROM_TRY(wait_for([&] { return backup_copy::survey_producers(original, checkpoint); }));
      if (attempt > 0 && !remove_dropped_lake_tables(state) && checkpoint.files.size() == producer_files)
        break;
      stored = wait_for([&] { return transfer_files(run, original, checkpoint); });
      if (stored.ok() || !hold_.check().ok()) break;
    }
    return stored;
  }

  bool remove_dropped_lake_tables(CapturedState& state) {
    std::vector<model::TableId> dropped;
    for (const backup_copy::TableCopy& table : state.checkpoint.tables) {
      if (!table.lake) continue;
      const auto now = session_.ask(&client::Admin::table, table.path);
      const bool is_gone =
          now.code() == ErrorCode::kTableNotExist || now.code() == ErrorCode::kDatabaseNotExist;
      if (!is_gone && (!now.ok() || now->table_id == table.id)) continue;
      dropped.push_back(table.id);
      request_.warn(fmt::format("the copy lacks table {}, which was dropped while its lake table was copied",
                                table.path));
    }
    for (const model::TableId id : dropped) state.remove_table(id);
    return !dropped.empty();
  }

  async::Task<void> keep_pins(async::TaskScope& scope) {
    while (co_await async::sleep_for(loop(), lake::kCopyPinTime / 4, &scope.stop_source()) ==
           async::WaitResult::kTimeout) {
      (void)co_await async::run_on(runtime_.pool(), loop(), [this] {
        lakes_.renew();
        return true;
      });
    }
  }

  async::Task<Status> transfer_files(backup_copy::Run& run, const backup_copy::Original& original,
                                     backup_copy::Checkpoint& checkpoint) {
    backup_copy::Progress& progress = summary_.copied;
    progress.total_bytes = progress.bytes;
    text::Progress line("copied", "MB");
    const auto show = [&] {
      line.show(progress.bytes / 1'000'000,
                static_cast<double>(progress.bytes) /
                    static_cast<double>(std::max<uint64_t>(progress.total_bytes, 1)));
    };
    async::TaskScope scope(loop());
    scope.spawn(keep_pins(scope));
    Status stored =
        co_await run.store(files_to_store(checkpoint),
                           lakes_.reader(backup_copy::reader_of(original.files, loop())), progress, show);
    co_await scope.stop();
    co_return stored;
  }

  admin::Session& session_;
  const CopyRequest& request_;
  // These are found before the directory is created, and printed once it is known to be a copy.
  const std::vector<std::string> ownership_warnings_ =
      fs::ownership_warnings({backup_copy::Address::parse(request_.destination).directory});
  async::SystemRuntime runtime_{kCopyThreads};
  const uint64_t id_ = runtime_.random();
  BackupHold hold_;
  PinnedLakes lakes_;
  model::Timestamp captured_at_;
  CopySummary summary_;
};

}  // namespace

Result<CopySummary> copy_backup(admin::Session& session, const CopyRequest& request) {
  return BackupCopy(session, request).run();
}

}  // namespace strom::app

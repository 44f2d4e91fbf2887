#include "log/data_directories.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "base/logging.h"
#include "log/discard.h"

namespace strom::log {

Result<std::unique_ptr<DataDirectories>> DataDirectories::open(async::Runtime& runtime, FileCache& files,
                                                               Config config) {
  std::unique_ptr<DataDirectories> all(new DataDirectories);
  for (const std::string& path : config.paths) {
    auto opened = LogDirectory::open(runtime, files,
                                     {.path = path,
                                      .server = config.server,
                                      .sync_before_ack = config.sync_before_ack,
                                      .threads = config.threads,
                                      .journal_bytes = config.journal_bytes,
                                      .went_offline = config.went_offline});
    if (opened.ok()) {
      all->directories_.push_back(*std::move(opened));
      continue;
    }
    if (config.paths.size() == 1 || opened.code() == ErrorCode::kInvalidConfig) return opened.error();
    log_error("log", "data directory is offline at startup path={} reason={}", path, opened.error().message);
    all->missing_.push_back({path, opened.error()});
  }
  if (all->directories_.empty()) return all->missing_.front().reason;
  STROM_TRY(all->join());
  STROM_TRY(all->set_old_copies_aside());
  return all;
}

// Each knows the others, so that the next start sees when one is missing.
Status DataDirectories::join() {
  std::vector<StartedDirectory> started;
  for (const auto& directory : directories_) started.push_back(directory->started());
  life_ = server_life(started);
  for (const auto& directory : directories_) {
    std::vector<std::string> companions;
    for (const StartedDirectory& other : started) {
      if (other.disk_id != directory->disk_id()) companions.push_back(other.disk_id);
    }
    if (companions.size() + 1 != started.size()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "duplicate disk.id: another data directory has the same as {}; if one is a copy, "
                        "remove its disk.properties",
                        directory->path());
    }
    STROM_TRY(directory->join(life_, std::move(companions)));
  }
  return {};
}

// A directory that was away may have logs that were made anew elsewhere meanwhile.
Status DataDirectories::set_old_copies_aside() {
  std::vector<LogDirectory*> newest_first;
  for (const auto& directory : directories_) newest_first.push_back(directory.get());
  std::ranges::sort(newest_first, std::greater(), &LogDirectory::last_start);
  std::set<model::TableBucket> seen;
  for (LogDirectory* directory : newest_first) {
    for (const FoundBucket& found : directory->found_buckets()) {
      if (seen.insert(found.bucket).second) continue;
      log_warn("log", "moving a stale copy of a log aside bucket={} path={}", found.bucket, found.path);
      STROM_TRY(discard_log(*directory, found.bucket, {.reason = "another data directory has a later copy"}));
    }
  }
  return {};
}

std::optional<Error> DataDirectories::offline() const {
  for (const auto& directory : directories_) {
    if (!directory->offline()) return std::nullopt;
  }
  return directories_.front()->offline();
}

LogDirectory* DataDirectories::find(const model::TableBucket& bucket) const {
  for (const auto& directory : directories_) {
    if (directory->find(bucket)) return directory.get();
  }
  return nullptr;
}

Result<LogDirectory*> DataDirectories::place(const WantedLog& log) {
  std::lock_guard lock(placing_);  // buckets that are made at once are spread, too
  LogDirectory* place = find(log.bucket);
  if (place == nullptr && !missing_.empty() && !log.is_new) {
    return make_error(ErrorCode::kLogStorage,
                      "the log of bucket {} may be stored in {}, which is offline ({}). Repair the directory "
                      "and restart, or remove it from data.dirs to give up its logs",
                      log.bucket, missing_.front().path, missing_.front().reason.message);
  }
  if (place == nullptr) {
    const auto load = [&log](const std::unique_ptr<LogDirectory>& directory) {
      const LogDirectory::Load has = directory->load();
      return std::tuple(directory->offline().has_value(), log.has_state ? has.states : 0, has.logs);
    };
    place = std::ranges::min_element(directories_, {}, load)->get();
  }
  place->expect(log.bucket, place->bucket_path(log.table, log.bucket), log.has_state);
  return place;
}

async::Task<Status> DataDirectories::shut_down(async::EventLoop& loop) {
  Status all;
  for (const auto& directory : directories_) {
    Status one = co_await directory->shut_down(loop);
    if (all.ok()) all = std::move(one);
  }
  co_return all;
}

}  // namespace strom::log

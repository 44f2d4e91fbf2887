#include "log/discard.h"

namespace strom::log {

namespace paths = model::local_paths;

namespace {

// Returns the path that keeps the rows, or an empty string if they are to be deleted, or there are none.
Result<std::string> reserve_if_kept(LogDirectory& directory, const std::string& log_path,
                                    const Evidence& evidence, bool log_has_rows, WithStore store) {
  STROM_CHECK(!evidence.reason.empty(), "rows of {} would be discarded without a reason", log_path);
  const SetAside aside = directory.aside();
  if (STROM_TRY(decide_discard(evidence)) == Disposal::kDelete) return std::string();
  if (!log_has_rows &&
      (store == WithStore::kNo || !STROM_TRY(has_rows(aside.disk, paths::kv_dir_beside(log_path)))))
    return std::string();
  return aside.reserve(log_path, evidence.reason);
}

Status dispose_of_store(LogDirectory& directory, const std::string& log_path, const std::string& target) {
  if (!target.empty()) return directory.aside().move_store(log_path, target);
  async::Disk& disk = directory.runtime().disk();
  if (!disk.may_exist(paths::kv_dir_beside(log_path))) return {};
  STROM_TRY(disk.remove_all(paths::kv_dir_beside(log_path)));
  return disk.sync_directory(async::parent_path(log_path));
}

// The store goes first, because it must never be ahead of its changelog (INV-6).
async::Task<Result<std::string>> prepare_cut(Log& log, model::Offset from, Evidence evidence,
                                             WithStore store) {
  const bool cuts_rows = std::max(from, log.start_offset()) < log.next_offset();
  if (STROM_CO_TRY(decide_discard(evidence)) == Disposal::kDelete && store == WithStore::kNo)
    co_return std::string();
  LogDirectory& directory = log.directory();
  co_return co_await async::run_on(directory.runtime().pool(), log.loop(), [&]() -> Result<std::string> {
    std::string target = STROM_TRY(reserve_if_kept(directory, log.path(), evidence, cuts_rows, store));
    if (store == WithStore::kYes) STROM_TRY(dispose_of_store(directory, log.path(), target));
    return target;
  });
}

}  // namespace

Result<Disposal> decide_discard(const Evidence& evidence) {
  if (!evidence.reads.ok()) {
    const Error& error = evidence.reads.error();
    if (error.code != ErrorCode::kCorruptRecord && !is_corrupt_log(error)) return error;
    return Disposal::kSetAside;
  }
  const bool is_proven =
      evidence.proof == Proof::kStoredElsewhere ||
      (evidence.proof == Proof::kUnacknowledged && evidence.from >= evidence.high_watermark);
  return is_proven ? Disposal::kDelete : Disposal::kSetAside;
}

async::Task<Status> discard_from(Log& log, model::Offset offset, Evidence evidence, WithStore store) {
  std::string aside = STROM_CO_TRY(co_await prepare_cut(log, offset, std::move(evidence), store));
  co_return co_await log.truncate_to(offset, std::move(aside));
}

async::Task<Status> discard_and_start_at(Log& log, WriterSnapshot start, Evidence evidence, WithStore store) {
  std::string aside = STROM_CO_TRY(co_await prepare_cut(log, log.start_offset(), std::move(evidence), store));
  co_return co_await log.truncate_fully_and_start_at(start.offset, std::move(start.json), std::move(aside));
}

Status discard_log(LogDirectory& directory, const model::TableBucket& bucket, const Evidence& evidence) {
  const std::optional<std::string> path = directory.find(bucket);
  if (!path) return {};
  const bool keeps_rows = STROM_TRY(decide_discard(evidence)) == Disposal::kSetAside &&
                          STROM_TRY(has_rows(directory.runtime().disk(), *path));
  const std::string target =
      STROM_TRY(reserve_if_kept(directory, *path, evidence, keeps_rows, WithStore::kYes));
  return target.empty() ? directory.remove_log_directory(bucket, *path)
                        : directory.move_log_directory(bucket, *path, target);
}

Status discard_store(LogDirectory& directory, const std::string& log_path, const Evidence& evidence) {
  const std::string target =
      STROM_TRY(reserve_if_kept(directory, log_path, evidence, false, WithStore::kYes));
  return dispose_of_store(directory, log_path, target);
}

}  // namespace strom::log

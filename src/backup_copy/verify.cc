#include "backup_copy/verify.h"

#include <unordered_map>

#include "base/contains.h"

namespace strom::backup_copy {

async::Task<Result<Verification>> verify(const Vault& vault, async::EventLoop& loop,
                                         std::vector<model::Timestamp> times, Progress& progress,
                                         std::function<Status()> on_progress) {
  Verification result;
  std::unordered_map<std::string, std::string> faults;  // by object URI; empty if it is intact
  for (const model::Timestamp time : times) {
    VerifiedCheckpoint& verified = result.checkpoints.emplace_back(time, 0, "");
    const auto checkpoint = co_await vault.read(loop, time);
    if (checkpoint.code() == ErrorCode::kCorruptRecord) {
      verified.damage = checkpoint.error().message;
      continue;
    }
    if (!checkpoint.ok()) co_return checkpoint.error();
    std::vector<Move> moves;
    for (const File* file : checkpoint->all_files()) {
      if (faults.try_emplace(vault.path_of(*file)).second)
        moves.push_back({vault.path_of(*file), "", file->content.size, file->content.crc32c});
    }
    const auto note = [&](const Move& move, const Error& error) { faults[move.from] = error.message; };
    STROM_CO_TRY(co_await transfer(
        loop, moves, progress,
        {.from = reader_of(vault.files(), loop), .on_progress = on_progress, .on_damage = note}));
    for (const File* file : checkpoint->all_files()) {
      const std::string& fault = faults.at(vault.path_of(*file));
      if (fault.empty()) continue;
      if (verified.damaged_files++ == 0)
        verified.damage = fmt::format("{}, the copy of {}", fault, file->path);
      if (time == times.back()) result.damaged.push_back(*file);
    }
  }
  const std::vector<model::Timestamp> left = STROM_CO_TRY(co_await vault.list(loop));
  std::erase_if(result.checkpoints, [&](const VerifiedCheckpoint& one) { return !contains(left, one.time); });
  co_return result;
}

}  // namespace strom::backup_copy

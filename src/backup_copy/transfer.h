// Transfers files between two stores: several files and parts at a time, and without temporary files. A file
// whose size or checksum is wrong is not created. Lives on: one loop. Fluss has no counterpart.
//     Progress progress;
//     co_await skip_present(loop, target, directory, moves, progress);
//     co_await transfer(loop, moves, progress, {.from = reader_of(…), .to = &target});
#pragma once

#include <functional>

#include "fs/file_system.h"

namespace strom::backup_copy {

struct Move {
  std::string from;
  std::string to;
  uint64_t size = 0;
  std::optional<uint32_t> crc32c = std::nullopt;  // the expected one, if known; the transfer sets it
  bool is_done = false;
};

// Counts over any number of transfers.
struct Progress {
  uint64_t total_files = 0;  // to transfer, without the skipped ones
  uint64_t total_bytes = 0;
  uint64_t files = 0;  // transferred so far
  uint64_t bytes = 0;
  uint64_t skipped_files = 0;
  uint64_t skipped_bytes = 0;
};

// Like fs::FileSystem::read_into().
using Reader = std::function<async::Task<Result<Slice>>(std::string path, uint64_t offset, SharedBuffer into,
                                                        async::Deadline deadline)>;

// The arguments outlive the result.
Reader reader_of(fs::FileSystem& files, async::EventLoop& loop);

struct TransferOptions {
  Reader from;
  // A file system without a wrapper, whose budget bounds the memory. Without one, the files are only read and
  // verified.
  fs::FileSystem* to = nullptr;
  // Is called after each part and each file. An error ends the transfer.
  std::function<Status()> on_progress = nullptr;
  // Takes each file that is missing or has another size or checksum. Without it, the first ends the transfer.
  std::function<void(const Move& move, const Error& error)> on_damage = nullptr;
};

// Transfers the moves that are not done, and marks them. A source that is missing or has another size or
// checksum is kCorruptRecord. After an error it starts no more files, and returns when the running ones end.
async::Task<Status> transfer(async::EventLoop& loop, std::vector<Move>& moves, Progress& progress,
                             TransferOptions options);

// Marks the moves as done whose target is below `directory` and exists with the right size. That is enough
// if only transfer() has written there, and always from the same checkpoint.
async::Task<Status> skip_present(async::EventLoop& loop, fs::FileSystem& target, std::string directory,
                                 std::vector<Move>& moves, Progress& progress);

}  // namespace strom::backup_copy

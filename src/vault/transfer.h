// Transfers files between two stores: several at a time, part by part, and without temporary files. A file
// whose size or checksum is wrong is not created. Lives on: one loop. Fluss has no counterpart.
//     Progress progress;
//     co_await skip_present(loop, target, directory, moves, progress);
//     co_await transfer(loop, moves, progress, {.from = reader_of(…), .to = writer_of(…)});
#pragma once

#include <functional>

#include "fs/file_system.h"
#include "fs/parts.h"

namespace strom::vault {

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

// Like fs::FileSystem::read_range().
using Reader = std::function<async::Task<Result<Buffer>>(std::string path, uint64_t offset, uint64_t length)>;
// Creates or replaces a file of `size` bytes, atomically and durably.
using Writer = std::function<async::Task<Status>(std::string path, uint64_t size, fs::NextPart next)>;

// The arguments outlive the result. For a writer, `files` is a local or an S3 file system without a wrapper.
Reader reader_of(fs::FileSystem& files, async::EventLoop& loop, async::Deadline deadline = {});
Writer writer_of(fs::FileSystem& files, async::EventLoop& loop, async::Deadline deadline = {});

struct TransferOptions {
  Reader from;
  Writer to = nullptr;  // Without one, the files are only read and verified.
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

}  // namespace strom::vault

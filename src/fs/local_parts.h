// Local files as the source and the sink of copy_parts(). Their blocking calls run on the remote pool, and
// are awaited to their end. Errors are kStorage. Lives on: the loop of the transfer.
#pragma once

#include "fs/parts.h"

namespace strom::fs {

// All outlive what is made from it.
struct BulkIo {
  async::Runtime& runtime;
  async::EventLoop& loop;
  TransferBudget& budget;
};

// Opens the file at `path`. If it shrinks meanwhile, a read fails.
async::Task<Result<PartSource>> open_local_source(BulkIo io, std::string path, async::Deadline deadline);

// Writes to a temporary name, which is renamed to `path` after an fsync. Directories are created as needed.
std::unique_ptr<PartSink> make_local_sink(BulkIo io, std::string path, uint64_t part_bytes);

// Computes the checksum off the loop. `name` is for errors.
async::Task<Result<Part>> checksum_part(BulkIo io, std::string name, Slice bytes, async::Deadline deadline);

}  // namespace strom::fs

// LocalFileSystem: a directory of this machine, or one that is mounted there for all servers and clients.
// Files are copied in whole under a name of their own, synced, and renamed. Calls run on the
// runtime's remote pool. Any loop.
#pragma once

#include "fs/file_system.h"

namespace strom::fs {

// Creates a directory and its missing parents durably. Blocks.
Status make_directories(async::Disk& disk, const std::string& path);

class LocalFileSystem final : public FileSystem {
 public:
  // `root` is absolute. `runtime` outlives it.
  LocalFileSystem(async::Runtime& runtime, std::string root) : runtime_(runtime), root_(std::move(root)) {}

  const std::string& root() const override { return root_; }
  Result<std::string> resolve_root(const std::string& uri) const override;
  async::Task<Status> write(async::EventLoop& loop, std::string path, Buffer content,
                            async::Deadline deadline = {}) override;
  async::Task<Result<bool>> create(async::EventLoop& loop, std::string path, Buffer content,
                                   async::Deadline deadline = {}) override;
  async::Task<Result<Content>> upload(async::EventLoop& loop, Copy copy,
                                      async::Deadline deadline = {}) override;
  async::Task<Result<Content>> download(async::EventLoop& loop, Copy copy,
                                        async::Deadline deadline = {}) override;
  async::Task<Result<std::optional<Buffer>>> read(async::EventLoop& loop, std::string path,
                                                  async::Deadline deadline = {}) override;
  async::Task<Result<Buffer>> read_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                         uint64_t length, async::Deadline deadline = {}) override;
  async::Task<Result<Buffer>> prefetch_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                             uint64_t length, async::Deadline deadline = {}) override;
  async::Task<Result<std::vector<FileEntry>>> list(async::EventLoop& loop, std::string directory,
                                                   async::Deadline deadline = {}) override;
  async::Task<Status> remove(async::EventLoop& loop, std::string path,
                             async::Deadline deadline = {}) override;
  async::Task<Status> remove_all(async::EventLoop& loop, std::string directory,
                                 async::Deadline deadline = {}) override;
  async::Task<Result<uint64_t>> free_bytes(async::EventLoop& loop, std::string directory) override;
  async::Task<Result<Slice>> read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                       SharedBuffer into, async::Deadline deadline = {}) override;
  Result<std::unique_ptr<PartSink>> open_sink(async::EventLoop& loop, const std::string& path) override;

 private:
  async::Runtime& runtime_;
  const std::string root_;
};

}  // namespace strom::fs

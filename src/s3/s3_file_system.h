// S3FileSystem: files as objects, in any bucket of one store. Other paths go to a local file system, so that
// remote.data.dirs can mix both, and files written before a move to S3 stay readable. Any loop. Written down
// in docs/remote-storage.md. Upstream counterpart: fs/s3/S3FileSystem.
#pragma once

#include "fs/local_file_system.h"
#include "s3/objects.h"

namespace strom::s3 {

class S3FileSystem final : public fs::FileSystem {
 public:
  // `root` is an S3 URI or a local directory. kInvalidConfig. `runtime` outlives it.
  static Result<std::unique_ptr<fs::FileSystem>> open(async::Runtime& runtime, const std::string& root,
                                                      Config config, std::shared_ptr<Transport> transport);

  const std::string& root() const override { return root_; }
  Result<std::string> resolve_root(const std::string& uri) const override;
  async::Task<Status> write(async::EventLoop& loop, std::string path, Buffer content,
                            async::Deadline deadline) override;
  async::Task<Result<bool>> create(async::EventLoop& loop, std::string path, Buffer content,
                                   async::Deadline deadline) override;
  async::Task<Result<std::optional<Buffer>>> read(async::EventLoop& loop, std::string path,
                                                  async::Deadline deadline) override;
  async::Task<Result<Buffer>> read_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                         uint64_t length, async::Deadline deadline) override;
  async::Task<Result<std::vector<fs::FileEntry>>> list(async::EventLoop& loop, std::string directory,
                                                       async::Deadline deadline) override;
  async::Task<Status> remove(async::EventLoop& loop, std::string path, async::Deadline deadline) override;
  async::Task<Status> remove_all(async::EventLoop& loop, std::string directory,
                                 async::Deadline deadline) override;
  async::Task<Result<uint64_t>> free_bytes(async::EventLoop& loop, std::string directory) override;
  async::Task<Status> verify(async::EventLoop& loop) override;
  async::Task<Result<fs::AccessToken>> access_token(async::EventLoop& loop,
                                                    std::vector<std::string> more_roots) override;
  bool can_scope(const fs::TokenScope& scope) const override;
  async::Task<Result<fs::AccessToken>> scoped_token(async::EventLoop& loop, fs::TokenScope scope) override;
  void shutdown() override { client_.shutdown(); }
  // transfers.cc
  async::Task<Result<fs::Content>> upload(async::EventLoop& loop, fs::Copy copy,
                                          async::Deadline deadline) override;
  async::Task<Result<fs::Content>> download(async::EventLoop& loop, fs::Copy copy,
                                            async::Deadline deadline) override;

 private:
  S3FileSystem(async::Runtime& runtime, std::string root, Config config,
               std::shared_ptr<Transport> transport);
  Objects objects(async::EventLoop& loop, async::Deadline deadline) {
    return {{runtime_, config_, client_, identity_}, loop, deadline};
  }

  async::Runtime& runtime_;
  const std::string root_;
  const Config config_;
  fs::LocalFileSystem local_;
  Client client_;
  Identity identity_;
  Semaphore transfers_;  // each holds one part in memory
};

}  // namespace strom::s3

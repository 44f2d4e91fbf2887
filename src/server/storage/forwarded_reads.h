// ForwardedReads: the base of a file system that wraps another. It forwards reads, tokens and shutdown
// unchecked. Subclasses implement writes, deletions and listings. Any loop.
#pragma once

#include "fs/file_system.h"

namespace strom::server {

class ForwardedReads : public fs::FileSystem {
 public:
  explicit ForwardedReads(std::unique_ptr<fs::FileSystem> inner) : inner_(std::move(inner)) {
    FileSystem::use_budget(inner_->budget());
  }

  const std::string& root() const override { return inner_->root(); }
  Result<std::string> resolve_root(const std::string& uri) const override {
    return inner_->resolve_root(uri);
  }
  async::Task<Result<fs::Content>> download(async::EventLoop& loop, fs::Copy copy,
                                            async::Deadline deadline) override {
    return inner_->download(loop, std::move(copy), deadline);
  }
  async::Task<Result<std::optional<Buffer>>> read(async::EventLoop& loop, std::string path,
                                                  async::Deadline deadline) override {
    return inner_->read(loop, std::move(path), deadline);
  }
  async::Task<Result<Buffer>> read_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                         uint64_t length, async::Deadline deadline) override {
    return inner_->read_range(loop, std::move(path), offset, length, deadline);
  }
  async::Task<Result<Buffer>> prefetch_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                             uint64_t length, async::Deadline deadline) override {
    return inner_->prefetch_range(loop, std::move(path), offset, length, deadline);
  }
  async::Task<Result<Slice>> read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                       SharedBuffer into, async::Deadline deadline) override {
    return inner_->read_into(loop, std::move(path), offset, std::move(into), deadline);
  }
  async::Task<Result<uint64_t>> free_bytes(async::EventLoop& loop, std::string directory) override {
    return inner_->free_bytes(loop, std::move(directory));
  }
  async::Task<Status> verify(async::EventLoop& loop) override { return inner_->verify(loop); }
  async::Task<Result<fs::AccessToken>> access_token(async::EventLoop& loop,
                                                    std::vector<std::string> roots) override {
    return inner_->access_token(loop, std::move(roots));
  }
  bool can_scope(const fs::TokenScope& scope) const override { return inner_->can_scope(scope); }
  async::Task<Result<fs::AccessToken>> scoped_token(async::EventLoop& loop, fs::TokenScope scope) override {
    return inner_->scoped_token(loop, std::move(scope));
  }
  void shutdown() override { inner_->shutdown(); }

 protected:
  const std::unique_ptr<fs::FileSystem> inner_;
};

}  // namespace strom::server

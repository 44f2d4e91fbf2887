// DistantFiles: a simulated machine's directory /remote as a store whose reads and writes take time, can
// fail, and are counted.
#pragma once

#include <algorithm>
#include <functional>

#include "async/wait_list.h"
#include "base/crc32c.h"
#include "fs/file_system.h"

namespace strom::fs {

class DistantFiles final : public FileSystem {
 public:
  using EventLoop = async::EventLoop;
  using Deadline = async::Deadline;
  template <class T>
  using Task = async::Task<T>;

  explicit DistantFiles(async::Runtime& runtime) : direct(open_file_system(runtime, "/remote").value()) {}

  // These two calls are delayed and counted.
  Task<Result<Buffer>> read_range(EventLoop& loop, std::string path, uint64_t offset, uint64_t length,
                                  Deadline deadline) override {
    STROM_CO_TRY(co_await travel(loop, path, length, deadline));
    co_return co_await direct->read_range(loop, path, offset, length);
  }
  Task<Status> write_shared(EventLoop& loop, std::string path, Slice content, uint32_t crc,
                            Deadline deadline) override {
    STROM_CHECK(crc == crc32c(content.view()), "{} is written with a wrong checksum", path);
    STROM_CO_TRY(co_await travel(loop, path, content.size(), deadline));
    co_return co_await direct->write_shared(loop, path, content, crc, {});
  }

  const std::string& root() const override { return direct->root(); }
  Result<std::string> resolve_root(const std::string& uri) const override {
    return direct->resolve_root(uri);
  }
  Task<Status> write(EventLoop& loop, std::string path, Buffer content, Deadline) override {
    return direct->write(loop, std::move(path), std::move(content));
  }
  Task<Result<bool>> create(EventLoop& loop, std::string path, Buffer content, Deadline) override {
    return direct->create(loop, std::move(path), std::move(content));
  }
  Task<Result<Content>> upload(EventLoop& loop, Copy copy, Deadline) override {
    return direct->upload(loop, std::move(copy));
  }
  Task<Result<Content>> download(EventLoop& loop, Copy copy, Deadline) override {
    return direct->download(loop, std::move(copy));
  }
  Task<Result<std::optional<Buffer>>> read(EventLoop& loop, std::string path, Deadline) override {
    if (!serves_whole_files) co_return Error{ErrorCode::kRequestTimeOut, "no response"};
    if (denies(path)) co_return Error{ErrorCode::kStorage, "HTTP 403 AccessDenied", Cause::kDenied};
    co_return co_await direct->read(loop, std::move(path));
  }
  Task<Result<std::vector<FileEntry>>> list(EventLoop& loop, std::string path, Deadline) override {
    return direct->list(loop, std::move(path));
  }
  Task<Status> remove(EventLoop& loop, std::string path, Deadline) override {
    if (keeps(path)) return async::ready(Status(Error{ErrorCode::kRequestTimeOut, "no response"}));
    return direct->remove(loop, std::move(path));
  }
  Task<Status> remove_all(EventLoop& loop, std::string path, Deadline) override {
    if (keeps(path)) return async::ready(Status(Error{ErrorCode::kRequestTimeOut, "no response"}));
    return direct->remove_all(loop, std::move(path));
  }
  Task<Result<uint64_t>> free_bytes(EventLoop& loop, std::string path) override {
    return direct->free_bytes(loop, std::move(path));
  }

  const std::unique_ptr<FileSystem> direct;
  std::function<async::Duration(const std::string& path)> delay = [](const std::string&) {
    return std::chrono::milliseconds(30);
  };
  std::function<bool(const std::string& path)> fails = [](const std::string&) { return false; };
  // These two apply to read() alone.
  bool serves_whole_files = true;
  std::function<bool(const std::string& path)> denies = [](const std::string&) { return false; };
  // Tells whether a deletion fails.
  std::function<bool(const std::string& path)> keeps = [](const std::string&) { return false; };
  std::vector<std::string> requests;  // their paths
  size_t in_flight = 0;
  size_t most_in_flight = 0;
  uint64_t most_bytes_in_flight = 0;

 private:
  Task<Status> travel(EventLoop& loop, std::string path, uint64_t bytes, Deadline deadline) {
    requests.push_back(path);
    most_in_flight = std::max(most_in_flight, ++in_flight);
    most_bytes_in_flight = std::max(most_bytes_in_flight, bytes_in_flight_ += bytes);
    co_await async::sleep_for(loop, delay(path), deadline.stop);
    --in_flight;
    bytes_in_flight_ -= bytes;
    if (deadline.stopped() || fails(path)) co_return Error{ErrorCode::kRequestTimeOut, "no response"};
    co_return Status();
  }

  uint64_t bytes_in_flight_ = 0;
};

// Lets SimSite::run() wait for a task without a result.
inline async::Task<bool> finished(async::Task<void> task) {
  co_await std::move(task);
  co_return true;
}

}  // namespace strom::fs

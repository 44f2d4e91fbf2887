// FileStore: a Store over fs::FileSystem, whose calls it runs on the runtime's first loop. Any other thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>

#include "fs/local_file_system.h"
#include "lake/store.h"

namespace strom::lake {

class FileStore final : public Store {
 public:
  using OpenS3 = std::function<Result<std::unique_ptr<fs::FileSystem>>()>;
  // `open_s3` is called at the first use of an S3 path.
  FileStore(async::Runtime& runtime, OpenS3 open_s3);

  Result<std::optional<Buffer>> read(const std::string& path) override;
  Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) override;
  Status write(const std::string& path, Buffer content) override;
  Result<bool> create(const std::string& path, Buffer content) override;
  Status upload(const std::string& local_path, const std::string& path) override;
  Result<std::vector<fs::FileEntry>> list(const std::string& directory) override;
  Status remove(const std::string& path) override;
  Result<bool> rename_directory(const std::string& from, const std::string& to) override;
  Status remove_empty_directories(const std::string& directory) override;
  int64_t now_ms() override;
  uint64_t random() override { return runtime_.random(); }

 private:
  Result<fs::FileSystem*> files_of(const std::string& path);
  template <class T, class F>
  Result<T> call(const std::string& path, F make_task);
  Result<bool> create_unchecked(const std::string& path, Buffer content);
  Status check_conditional_writes(const std::string& path);

  async::Runtime& runtime_;
  OpenS3 open_s3_;
  fs::LocalFileSystem local_;
  std::mutex mutex_;
  std::unique_ptr<fs::FileSystem> s3_;
  std::atomic<bool> probed_ = false;
};

}  // namespace strom::lake

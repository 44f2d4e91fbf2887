// FileStore: a Store over fs::FileSystem, whose calls it runs on the runtime's first loop. Any other thread.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <mutex>

#include "base/object_stores.h"
#include "fs/local_file_system.h"
#include "lake/store.h"

namespace strom::lake {

class FileStore final : public Store {
 public:
  using OpenObjects = std::function<Result<std::unique_ptr<fs::FileSystem>>(StoreKind)>;
  // `open_objects` is called at the first use of each kind of object store.
  FileStore(async::Runtime& runtime, OpenObjects open_objects);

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

  async::Runtime& runtime_;
  OpenObjects open_objects_;
  fs::LocalFileSystem local_;
  std::mutex mutex_;
  std::array<std::unique_ptr<fs::FileSystem>, kObjectStores.size()> objects_;  // by StoreKind
};

}  // namespace strom::lake

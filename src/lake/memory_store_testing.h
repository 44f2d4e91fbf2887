// MemoryStore: a Store in memory, with a settable clock and injected faults. Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <random>

#include "lake/store.h"

namespace strom::lake {

class MemoryStore final : public Store {
 public:
  enum class Fault : uint8_t { kNone, kFailBefore, kFailAfter };
  // Called without the lock before each write, create, upload and remove; it may use the store.
  std::function<Fault(const std::string& path)> on_change;
  int64_t clock_ms = 1'700'000'000'000;
  std::atomic<int64_t> requests = 0;    // counts every call that would reach a real store
  std::atomic<size_t> range_bytes = 0;  // that read_range() has returned

  Result<std::optional<Buffer>> read(const std::string& path) override;
  Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) override;
  Status write(const std::string& path, Buffer content) override;
  Result<bool> create(const std::string& path, Buffer content) override;
  Status upload(const std::string& local_path, const std::string& path) override;
  Result<std::vector<fs::FileEntry>> list(const std::string& directory) override;
  Status remove(const std::string& path) override;
  int64_t now_ms() override { return clock_ms; }
  uint64_t random() override;

  // All files, in order.
  std::vector<std::string> paths();

 private:
  struct File {
    Buffer content;
    int64_t modified_ms = 0;
  };
  Result<bool> change(const std::string& path, const std::function<bool(const std::string&)>& apply);

  std::mutex mutex_;
  std::map<std::string, File> files_;
  std::mt19937_64 random_;
};

}  // namespace strom::lake

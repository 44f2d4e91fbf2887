// For tests: a lake cache in a temporary directory, and what can happen to its key index.
#pragma once

#include <filesystem>
#include <fstream>
#include <random>

#include "base/check.h"
#include "lake/row_cache.h"

namespace strom::lake {

class TemporaryRowCache {
 public:
  TemporaryRowCache() {
    STROM_CHECK(::mkdtemp(parent_.data()) != nullptr, "failed to create {}", parent_);
    settings = {{parent_}, int64_t{64} << 20, std::chrono::hours(24), int64_t{1} << 30};
  }
  TemporaryRowCache(const TemporaryRowCache&) = delete;
  ~TemporaryRowCache() { std::filesystem::remove_all(parent_); }

  // Each call stands for a new process.
  RowScope open(RowCache::Role role = RowCache::Role::kTiering) {
    return {&caches_.emplace_back(settings, size_t{64} << 20, role, clock), "table"};
  }

  std::vector<std::filesystem::path> segments() const {
    std::vector<std::filesystem::path> found;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(parent_)) {
      if (entry.path().extension() == ".keys") found.push_back(entry.path());
    }
    return found;
  }

  // Removes, truncates or changes about half of the segments.
  void damage(std::mt19937_64& random) const {
    for (const std::filesystem::path& path : segments()) {
      const uintmax_t offset = random() % std::max<uintmax_t>(std::filesystem::file_size(path), 1);
      const uint64_t kind = random() % 6;
      if (kind == 0) std::filesystem::remove(path);
      if (kind == 1) std::filesystem::resize_file(path, offset);
      if (kind != 2) continue;
      std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
      const int byte = file.seekg(static_cast<std::streamoff>(offset)).get();
      file.seekp(static_cast<std::streamoff>(offset)).put(static_cast<char>(byte ^ 0x10));
    }
  }

  ManualClock clock{SystemClock().wall_ms()};
  process::CacheSettings settings;

 private:
  std::string parent_ = std::filesystem::temp_directory_path() / "strom-rows.XXXXXX";
  std::list<RowCache> caches_;
};

}  // namespace strom::lake

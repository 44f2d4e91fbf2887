// SpoolFile: holds an upload in a file without a name, so that not even a crash leaves it behind. One thread
// at a time; calls block unless the file is in memory. All errors are kStorage.
#pragma once

#include <string>
#include <string_view>

#include "async/disk.h"
#include "base/options.h"
#include "process/descriptor.h"

namespace strom::http {

class SpoolFile {
 public:
  static Result<SpoolFile> in_memory();
  // The file is in the first data directory, or in the temporary directory if the server has none. `disk`
  // outlives it. Fails unless the disk has room for `expected_bytes`.
  static Result<SpoolFile> on_disk(async::Disk& disk, const Options& options, uint64_t expected_bytes);

  // Fails rather than take the disk space that the logs need.
  Status append(std::string_view bytes);
  int descriptor() const { return file_.get(); }
  uint64_t size() const { return size_; }
  // Frees the file's blocks.
  void close() { file_.reset(); }

 private:
  Status check_room(uint64_t bytes) const;

  async::Disk* disk_ = nullptr;  // It is null for a file in memory.
  double max_usage_ = 1;
  uint64_t size_ = 0;
  std::string directory_;
  process::Descriptor file_;
};

}  // namespace strom::http

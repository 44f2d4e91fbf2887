// FileVersion: tells from a directory listing whether a file still has the content that was read last. Values
// only; any thread.
#pragma once

#include <cstdint>

#include "fs/file_system.h"

namespace strom::paimon {

class FileVersion {
 public:
  bool is_unchanged(const fs::FileEntry& listed) const { return settled_ && matches(listed); }

  // Records a read that started at `now_ms`, after the listing.
  void record_read(const fs::FileEntry& listed, int64_t now_ms) {
    if (!matches(listed)) first_read_ms_ = now_ms;
    entry_ = listed;
    settled_ = now_ms - first_read_ms_ >= kTimeResolutionMs;
  }

 private:
  // Within this time, a file can be replaced without a change of its modification time.
  static constexpr int64_t kTimeResolutionMs = 2000;

  bool matches(const fs::FileEntry& listed) const {
    return listed == entry_ && listed.modified_ms == entry_.modified_ms;
  }

  fs::FileEntry entry_;
  int64_t first_read_ms_ = 0;
  bool settled_ = false;
};

}  // namespace strom::paimon

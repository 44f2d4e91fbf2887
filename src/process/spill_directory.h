// SpillDirectory: a directory in $TMPDIR with a random name and mode 700, for the rows that a query spills.
// It is locked while in use, so that the next one can remove what a killed process has left behind.
#pragma once

#include <string>

#include "process/descriptor.h"

namespace strom::process {

class SpillDirectory {
 public:
  SpillDirectory();
  SpillDirectory(const SpillDirectory&) = delete;
  SpillDirectory& operator=(const SpillDirectory&) = delete;
  // Removes the directory with its content.
  ~SpillDirectory();

  // Removes the directories of processes that have ended.
  static void remove_abandoned();

  bool is_empty() const;
  // Empty if the temporary directory is not writable.
  const std::string& path() const { return path_; }

 private:
  std::string path_;
  Descriptor lock_;
};

}  // namespace strom::process

// NewFiles: names the files of one transaction, and deletes them when destroyed unless they are kept. Any
// thread.
#pragma once

#include <mutex>
#include <set>

#include "lake/store.h"

namespace strom::paimon {

// True for the names that add() gives.
bool is_strom_file(std::string_view name);

class NewFiles {
 public:
  explicit NewFiles(lake::Store& store) : store_(store), id_(store.uuid()) {}
  // A file that cannot be deleted is left to orphan cleanup.
  ~NewFiles();

  // The path of a file that is about to be written: DIRECTORY/KIND-strom-UUID-N[SUFFIX].
  std::string add(std::string_view directory, std::string_view kind, std::string_view suffix = "");
  // Deletes the file now if it is one of these.
  void discard(const std::string& path);
  void keep();

 private:
  lake::Store& store_;
  const std::string id_;
  std::mutex mutex_;
  int64_t count_ = 0;
  std::set<std::string> paths_;
};

inline std::string file_name_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace strom::paimon

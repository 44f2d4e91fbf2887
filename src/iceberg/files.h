// Creating and deleting a table's files in a Store. Any thread.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "lake/store.h"

namespace strom::iceberg {

// The files of a transaction. Its destructor deletes those that were not kept.
class StagedFiles {
 public:
  StagedFiles(lake::Store& store, const std::string& table_prefix);
  StagedFiles(const StagedFiles&) = delete;
  ~StagedFiles();

  // Names sort in the order of the calls.
  std::string new_path(const std::string& directory, std::string_view suffix);
  // Keeps these files and no others, whatever earlier calls said.
  void keep_only(std::set<std::string> paths);
  // Keeps all files named so far.
  void keep_all();

 private:
  lake::Store& store_;
  const std::string prefix_;
  std::mutex mutex_;
  std::vector<std::string> paths_;
  std::set<std::string> kept_;
};

// Hadoop's local file system keeps a checksum beside each file, and fails to read a file that differs from
// it.
Status remove_checksum(lake::Store& store, const std::string& path);
Status remove_with_checksum(lake::Store& store, const std::string& path);
// An error if the file does not exist.
Result<Buffer> read_existing(lake::Store& store, const std::string& path);
std::string_view file_name(std::string_view path);

}  // namespace strom::iceberg

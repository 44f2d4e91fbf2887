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
  // These follow the patterns of Iceberg's Java library, since some stores accept no other metadata files.
  std::string new_manifest_path(const std::string& directory);
  std::string new_manifest_list_path(const std::string& directory, int64_t snapshot);
  // Keeps these files and no others, whatever earlier calls said.
  void keep_only(std::set<std::string> paths);
  // Keeps all files named so far.
  void keep_all();

 private:
  lake::Store& store_;
  const std::string prefix_;
  const std::string marked_uuid_;
  std::mutex mutex_;
  std::vector<std::string> paths_;
  std::set<std::string> kept_;
};

// Whether StagedFiles gives such names with this prefix, or did so in an earlier release.
bool is_staged_name(std::string_view name, std::string_view table_prefix);

// Hadoop's local file system keeps a checksum beside each file, and fails to read a file that differs from
// it.
Status remove_checksum(lake::Store& store, const std::string& path);
Status remove_with_checksum(lake::Store& store, const std::string& path);
// An error if the file does not exist.
Result<Buffer> read_existing(lake::Store& store, const std::string& path);
std::string_view file_name(std::string_view path);

}  // namespace strom::iceberg

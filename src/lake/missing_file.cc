#include "lake/missing_file.h"

#include <map>
#include <utility>

namespace strom::lake {
namespace {

constexpr size_t kMaxProbedFiles = 256;

bool is_in_table_bucket(const std::string& path) { return path.contains("--table-s3/"); }

// Reads the last byte of each file. Clients of S3 Tables cannot delete files, so there an even sample will
// do.
Status probe_snapshot_files(Store& store, const std::vector<SnapshotFile>& files) {
  const size_t step =
      is_in_table_bucket(files.front().path) ? (files.size() + kMaxProbedFiles - 1) / kMaxProbedFiles : 1;
  for (size_t i = store.random() % step; i < files.size(); i += step) {
    const auto& [path, bytes] = files[i];
    const Result<Buffer> end = store.read_range(path, bytes > 0 ? static_cast<uint64_t>(*bytes) - 1 : 0, 2);
    if (!end.ok() && end.cause() != Cause::kNotFound) return end.error();
    if (!end.ok())
      return make_error(ErrorCode::kLakeSnapshotNotExist, "file {} of the lake snapshot not found", path);
    if (bytes > 0 && end->size() != 1) {
      return make_error(ErrorCode::kLakeSnapshotNotExist,
                        "file {} of the lake snapshot does not have the expected {} bytes", path, *bytes);
    }
  }
  return {};
}

bool cannot_be_listed(const std::string& directory, const Error& error) {
  return error.cause == Cause::kUnsupported ||
         (is_in_table_bucket(directory) && error.cause == Cause::kDenied);
}

}  // namespace

Status check_snapshot_files(Store& store, const std::vector<SnapshotFile>& files) {
  std::map<std::string, std::map<std::string, std::optional<int64_t>>> by_directory;
  for (const auto& [path, bytes] : files) {
    const size_t slash = path.rfind('/');
    by_directory[path.substr(0, slash)][path.substr(slash + 1)] = bytes;
  }
  for (auto& [directory, sizes] : by_directory) {
    const auto listed = store.list(directory);
    if (!listed.ok())
      return cannot_be_listed(directory, listed.error()) ? probe_snapshot_files(store, files)
                                                         : listed.error();
    for (const fs::FileEntry& entry : *listed) {
      const auto found = sizes.extract(entry.name);
      if (found.empty() || !found.mapped() || std::cmp_equal(*found.mapped(), entry.size)) continue;
      return make_error(ErrorCode::kLakeSnapshotNotExist,
                        "file {}/{} of the lake snapshot has {} bytes; expected {}", directory, entry.name,
                        entry.size, *found.mapped());
    }
    if (sizes.empty()) continue;
    return make_error(ErrorCode::kLakeSnapshotNotExist, "file {}/{} of the lake snapshot not found",
                      directory, sizes.begin()->first);
  }
  return {};
}

}  // namespace strom::lake

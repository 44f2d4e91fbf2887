#include "backup_copy/bucket_files.h"

#include <algorithm>

#include "base/contains.h"
#include "base/crc32c.h"
#include "model/kv_snapshot.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"

namespace strom::backup_copy {

using async::Task;
namespace remote_paths = model::remote_paths;

namespace {

using Listing = std::vector<fs::FileEntry>;

Listing::const_iterator first_from(const Listing& listing, const std::string& name) {
  return std::ranges::lower_bound(listing, name, {}, &fs::FileEntry::name);
}

Status check_listed(const Listing& listing, const std::string& directory, const std::string& name,
                    uint64_t size) {
  const auto found = first_from(listing, name);
  if (found == listing.end() || found->name != name)
    return make_error(ErrorCode::kCorruptRecord, "{}/{} is missing", directory, name);
  if (found->size == size) return {};
  return make_error(ErrorCode::kCorruptRecord, "{}/{} has {} bytes, expected {}", directory, name,
                    found->size, size);
}

// Leaves out markers and the temporary files of a repair.
bool is_segment_file(std::string_view name) { return name.contains('.') && !name.ends_with(".tmp"); }

}  // namespace

// After remote.data.dir has moved, a node may name the old root, which is the last resort.
Task<Result<FoundDocument>> find_document(const Original& original, std::string relative,
                                          std::string stored) {
  std::vector<std::string> roots = original.roots;
  if (stored.size() > relative.size() + 1 && stored.ends_with("/" + relative)) {
    const auto named = original.files.resolve_root(stored.substr(0, stored.size() - relative.size() - 1));
    if (named.ok() && !contains(roots, *named)) {
      roots.push_back(*named);
    } else if (named.ok()) {
      std::iter_swap(roots.begin(), std::ranges::find(roots, *named));
    }
  }
  for (std::string& root : roots) {
    std::string path = async::join_path(root, relative);
    const auto bytes = STROM_CO_TRY(co_await original.files.read(original.loop, path, original.deadline));
    if (!bytes) continue;
    const fs::Content content{.size = bytes->size(), .crc32c = crc32c(*bytes)};
    co_return FoundDocument{std::move(root), File{std::move(path), "", content, content.crc32c},
                            to_string(*bytes)};
  }
  co_return make_error(ErrorCode::kCorruptRecord, "{} is missing", stored);
}

Task<Result<FoundLog>> find_log(const Original& original, BucketName name, model::RemoteLogNode node) {
  const std::string relative = remote_paths::log_bucket_dir(name.path, name.bucket);
  const std::string file_name = node.manifest_path.substr(node.manifest_path.rfind('/') + 1);
  FoundDocument document = STROM_CO_TRY(co_await find_document(
      original, fmt::format("{}/{}/{}", relative, remote_paths::kManifestDir, file_name),
      node.manifest_path));
  const auto manifest = model::RemoteLogManifest::parse_json(document.text);
  if (!manifest.ok() || manifest->bucket != name.bucket)
    co_return make_error(ErrorCode::kCorruptRecord, "the manifest {} is corrupt", document.file.path);
  const std::string directory = async::join_path(document.root, relative);
  const Listing listing =
      STROM_CO_TRY(co_await original.files.list_tree(original.loop, directory, original.deadline));
  FoundLog found{{std::move(document.root), {std::move(document.file)}}};
  found.end = std::max(model::Offset(0), manifest->copied_end);
  found.start = manifest->contiguous_start(found.end);
  for (const model::RemoteSegment& segment : manifest->segments) {
    const std::string prefix = segment.id + "/";
    STROM_CO_TRY(check_listed(listing, directory, fmt::format("{}{:020}.log", prefix, segment.start.value),
                              segment.bytes));
    for (auto at = first_from(listing, prefix); at != listing.end() && at->name.starts_with(prefix); ++at) {
      if (!is_segment_file(at->name)) continue;
      found.files.push_back({async::join_path(directory, at->name), "", {.size = at->size}, at->modified_ms});
    }
  }
  co_return found;
}

Task<Result<FoundFiles>> find_snapshot(const Original& original, BucketName name,
                                       model::KvSnapshotNode node) {
  const std::string relative = remote_paths::kv_dir(name.path, name.bucket);
  const std::string own = remote_paths::snapshot_dir(node.id);
  FoundDocument document = STROM_CO_TRY(co_await find_document(
      original, fmt::format("{}/{}/{}", relative, own, remote_paths::kSnapshotDocument), node.metadata_path));
  const auto snapshot = model::KvSnapshot::parse_json(document.text);
  if (!snapshot.ok() || snapshot->bucket != name.bucket || snapshot->log_offset != node.log_offset)
    co_return make_error(ErrorCode::kCorruptRecord, "{} is corrupt", document.file.path);
  const std::string directory = async::join_path(document.root, relative);
  const Listing listing =
      STROM_CO_TRY(co_await original.files.list_tree(original.loop, directory, original.deadline));
  FoundFiles found{std::move(document.root), {std::move(document.file)}};
  for (const model::KvSnapshotFile& file : snapshot->files()) {
    // Each file is in a directory directly below the bucket's.
    const std::string parent = async::parent_path(file.path);
    const std::string below = fmt::format("{}/{}", parent.substr(parent.rfind('/') + 1), file.remote_name());
    STROM_CO_TRY(check_listed(listing, directory, below, file.size));
    const uint32_t checksum = file.crc32c.value_or(0);
    found.files.push_back({async::join_path(directory, below), "", {file.size, checksum}, checksum});
  }
  co_return found;
}

}  // namespace strom::backup_copy

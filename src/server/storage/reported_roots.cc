#include "server/storage/reported_roots.h"

#include <algorithm>
#include <filesystem>

#include "base/remote_dirs.h"
#include "fs/uri.h"
#include "model/remote_log_paths.h"
#include "server/core/context.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

namespace {

// Java lists local files as file:/a/b, however the directory was given, and removes "." and double slashes.
std::string as_java_lists(const std::string& uri) {
  const auto normal = [](const std::string& path) {
    return std::filesystem::path(path).lexically_normal().string();
  };
  if (const auto local = fs::local_path(uri); local.ok()) return "file:" + normal(*local);
  const size_t authority = uri.find("://");
  const size_t path = authority == std::string::npos ? authority : uri.find('/', authority + 3);
  return path == std::string::npos ? uri : uri.substr(0, path) + normal(uri.substr(path));
}

}  // namespace

ReportedRoots::ReportedRoots(const Options& options, fs::FileSystem& files)
    : files_(&files), configured_{options.get(option::kRemoteDataDir)} {
  if (const auto listed = remote_dirs(options); listed.ok()) {
    for (const RemoteDir& dir : *listed) configured_.push_back(dir.path);
  }
}

const std::string* ReportedRoots::find_configured(const std::optional<std::string>& recorded) const {
  if (!recorded) return configured_.data();
  if (const auto same = std::ranges::find(configured_, *recorded); same != configured_.end()) return &*same;
  const auto wanted = files_->resolve_root(*recorded);
  if (!wanted.ok()) return nullptr;
  for (const std::string& text : configured_) {
    if (const auto root = files_->resolve_root(text); root.ok() && *root == *wanted) return &text;
  }
  return nullptr;
}

std::string ReportedRoots::root(const std::optional<std::string>& recorded) const {
  const std::string* text = find_configured(recorded);
  if (text == nullptr) return recorded.value_or("");
  if (text->starts_with('/') || !fs::scheme_of(*text).empty()) return *text;
  const auto absolute = files_->resolve_root(*text);
  return absolute.ok() ? *absolute : *text;
}

async::Task<Result<std::string>> ReportedRoots::manifest(async::EventLoop& loop,
                                                         std::optional<std::string> recorded,
                                                         std::string bucket_dir, std::string stored) const {
  const std::string committed = as_java_lists(stored);
  if (find_configured(recorded) == nullptr) co_return committed;
  const std::string directory = STROM_CO_TRY(files_->resolve_root(root(recorded)));
  const std::string path =
      fmt::format("{}/{}/{}/{}", directory, bucket_dir, model::remote_paths::kManifestDir,
                  stored.substr(stored.rfind('/') + 1));
  const std::string listed = as_java_lists(path);
  if (listed == committed) co_return listed;
  // The directory was moved or has a second name. Servers prefer the file under the table's root.
  const auto found = STROM_CO_TRY(co_await files_->read(loop, path));
  co_return found ? listed : committed;
}

async::Task<Result<ReportedRoots>> reported_roots(const Services& services) {
  return services.home([files = services.facts().remote](Home& home) {
    return Result<ReportedRoots>(ReportedRoots(home.options->current(), *files));
  });
}

}  // namespace strom::server

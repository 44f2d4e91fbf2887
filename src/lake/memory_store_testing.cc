#include "lake/memory_store_testing.h"

#include <fstream>
#include <sstream>

namespace strom::lake {

Result<bool> MemoryStore::change(const std::string& path,
                                 const std::function<bool(const std::string&)>& apply) {
  ++requests;
  const Fault fault = on_change ? on_change(path) : Fault::kNone;
  Error injected = make_error(ErrorCode::kRequestTimeOut, "{}: injected timeout", path);
  if (fault == Fault::kFailBefore) return injected;
  const std::scoped_lock lock(mutex_);
  const bool applied = apply(normalize_path(path));
  if (fault == Fault::kFailAfter) return injected;
  return applied;
}

Result<std::optional<Buffer>> MemoryStore::read(const std::string& path) {
  ++requests;
  const std::scoped_lock lock(mutex_);
  const auto found = files_.find(normalize_path(path));
  return found == files_.end() ? std::nullopt : std::optional(found->second.content);
}

Result<Buffer> MemoryStore::read_range(const std::string& path, uint64_t offset, uint64_t length) {
  ++requests;
  const std::scoped_lock lock(mutex_);
  const auto found = files_.find(normalize_path(path));
  if (found == files_.end()) return make_error(ErrorCode::kStorage, "{}: no such file", path);
  const ByteView content = found->second.content;
  if (offset >= content.size()) return Buffer();
  const ByteView range = content.subspan(offset, std::min<uint64_t>(length, content.size() - offset));
  range_bytes += range.size();
  return Buffer(range.begin(), range.end());
}

Status MemoryStore::write(const std::string& path, Buffer content) {
  STROM_TRY(change(path, [&](const std::string& key) {
    files_[key] = {std::move(content), clock_ms};
    return true;
  }));
  return {};
}

Result<bool> MemoryStore::create(const std::string& path, Buffer content) {
  return change(path, [&](const std::string& key) {
    return files_.try_emplace(key, File{std::move(content), clock_ms}).second;
  });
}

Status MemoryStore::upload(const std::string& local_path, const std::string& path) {
  const std::ifstream file(local_path, std::ios::binary);
  if (!file) return make_error(ErrorCode::kStorage, "{}: cannot open", local_path);
  std::ostringstream content;
  content << file.rdbuf();
  const ByteView bytes = as_bytes(content.view());
  return write(path, Buffer(bytes.begin(), bytes.end()));
}

Result<std::vector<fs::FileEntry>> MemoryStore::list(const std::string& directory) {
  ++requests;
  const std::scoped_lock lock(mutex_);
  const std::string prefix = normalize_path(directory) + "/";
  std::map<std::string, fs::FileEntry> found;
  for (auto at = files_.lower_bound(prefix); at != files_.end() && at->first.starts_with(prefix); ++at) {
    const size_t slash = at->first.find('/', prefix.size());
    const std::string name = at->first.substr(prefix.size(), slash - prefix.size());
    found[name] = slash == std::string::npos
                      ? fs::FileEntry{name, at->second.content.size(), false, at->second.modified_ms,
                                      std::hash<std::string_view>()(as_text(at->second.content))}
                      : fs::FileEntry{.name = name, .is_directory = true};
  }
  std::vector<fs::FileEntry> entries;
  entries.reserve(found.size());
  for (auto& [name, entry] : found) entries.push_back(std::move(entry));
  return entries;
}

Status MemoryStore::remove(const std::string& path) {
  STROM_TRY(change(path, [&](const std::string& key) { return files_.erase(key) > 0; }));
  return {};
}

uint64_t MemoryStore::random() {
  const std::scoped_lock lock(mutex_);
  return random_();
}

std::vector<std::string> MemoryStore::paths() {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> all;
  all.reserve(files_.size());
  for (const auto& [path, file] : files_) all.push_back(path);
  return all;
}

}  // namespace strom::lake

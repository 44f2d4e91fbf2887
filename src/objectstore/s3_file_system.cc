#include "objectstore/s3_file_system.h"

#include <algorithm>

#include "async/join.h"
#include "base/crc32c.h"
#include "fs/concurrent.h"
#include "fs/limits.h"
#include "fs/parts.h"

namespace strom::objectstore {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr uint64_t kMaxHedgedRangeBytes = uint64_t{4} << 20;
constexpr size_t kConcurrentDeletes = 4;

Result<std::string> normalize_root(const fs::FileSystem& local, const std::string& uri) {
  if (!is_object_uri(uri)) return local.resolve_root(uri);
  const auto location = parse_location(uri);
  if (!location.ok())
    return make_error(ErrorCode::kInvalidConfig, "remote.data.dir: {}", location.error().message);
  return location->uri();
}

Task<Status> fill_from_object(Objects objects, Location object, uint64_t offset, SharedBuffer into,
                              std::string etag) {
  const auto part = STROM_CO_TRY(co_await objects.get_into(object, offset, into, std::move(etag)));
  if (!part || part->size != into.size())
    co_return make_error(ErrorCode::kStorage, "failed to read {}: it was deleted meanwhile", object.uri());
  co_return Status();
}

// One call of read() or read_range().
struct ObjectRead {
  Objects objects;
  EventLoop& loop;
  Deadline deadline;
  uint64_t part_bytes = 0;

  // Extends `first`, the part at `offset`, to `length` bytes or to the end of the same version of the object.
  Task<Result<Buffer>> rest(Location object, ObjectPart first, uint64_t offset, uint64_t length) const {
    length = std::min(length, first.object_size - std::min(offset, first.object_size));
    const uint64_t done = first.bytes.size();
    const auto bytes = std::make_shared<Buffer>(std::move(first.bytes));
    bytes->resize(length);
    if (done >= length) co_return std::move(*bytes);
    const auto fill = [&](size_t index, Deadline limit) {
      const uint64_t at = done + index * part_bytes;
      const SharedBuffer into(std::shared_ptr<uint8_t[]>(bytes, bytes->data() + at),
                              std::min(part_bytes, length - at));
      return fill_from_object(objects.until(limit), object, offset + at, into, first.etag);
    };
    const size_t parts = (length - done - 1) / part_bytes + 1;
    STROM_CO_TRY(co_await fs::run_until_error(loop, parts, fs::kPartsInFlight, deadline, fill));
    co_return std::move(*bytes);
  }
};

Task<Result<Buffer>> read_object_range(const S3FileSystem& files, EventLoop& loop, fs::Range range,
                                       bool background, Deadline deadline) {
  const auto& [path, offset, length] = range;
  const auto [store, object] = STROM_CO_TRY(files.locate(path));
  const Objects objects = store.objects(loop, deadline);
  ObjectRead read{background ? objects.in_background(deadline) : objects, loop, deadline,
                  store.config.part_bytes};
  auto first = STROM_CO_TRY(
      co_await read.objects.get(object, offset, std::clamp<uint64_t>(length, 1, read.part_bytes), "",
                                length <= kMaxHedgedRangeBytes ? Hedging::kOn : Hedging::kOff));
  if (!first)
    co_return make_error(ErrorCode::kStorage, Cause::kNotFound, "failed to read {}: not found", path);
  co_return co_await read.rest(object, *std::move(first), offset, length);
}

Task<Result<std::vector<fs::FileEntry>>> list_entries(Objects store, Location parent, bool recursive,
                                                      std::string after) {
  const size_t skipped = parent.prefix().size();
  std::vector<fs::FileEntry> entries;
  Listing page;
  do {
    page = STROM_CO_TRY(co_await store.list(parent, recursive, page.next_token, after));
    std::erase_if(page.objects, [](const ListedObject& object) { return object.is_directory; });
    for (const ListedObject& object : page.objects)
      entries.push_back({.name = object.key.substr(skipped),
                         .size = object.size,
                         .modified_ms = object.modified_ms,
                         .etag_hash = object.etag_hash});
    for (const std::string& prefix : page.prefixes)
      entries.push_back(
          {.name = prefix.substr(skipped, prefix.find('/', skipped) - skipped), .is_directory = true});
  } while (!page.next_token.empty());
  // Hadoop marks a directory with an object that is named like its prefix.
  std::erase_if(entries,
                [](const fs::FileEntry& entry) { return entry.name.empty() || entry.name.ends_with('/'); });
  std::ranges::sort(entries, {}, &fs::FileEntry::name);
  // A store that continues at a marker may repeat the prefix that a page ended in.
  const auto repeated = std::ranges::unique(entries);
  entries.erase(repeated.begin(), repeated.end());
  co_return entries;
}

Task<Status> remove_objects(Objects& store, EventLoop& loop, std::vector<Location> objects) {
  for (size_t next = 0; next < objects.size();) {
    std::vector<Task<Status>> deletes;
    while (next < objects.size() && deletes.size() < kConcurrentDeletes)
      deletes.push_back(store.remove(objects[next++]));
    std::vector<Status> results = co_await async::when_all(loop, std::move(deletes));
    for (Status& result : results) STROM_CO_TRY(std::move(result));
  }
  co_return Status();
}

}  // namespace

S3FileSystem::S3FileSystem(async::Runtime& runtime, std::string root, Config config,
                           std::shared_ptr<Transport> transport, Configure others)
    : runtime_(runtime),
      root_(std::move(root)),
      local_(runtime, root_),
      transport_(std::move(transport)),
      configure_(std::move(others)),
      main_(runtime, std::move(config), transport_),
      uploads_(main_.config.max_background_requests()),
      downloads_(main_.config.max_background_requests()),
      probe_id_(runtime.random()) {
  local_.use_budget(budget());
}

void S3FileSystem::use_budget(std::shared_ptr<fs::TransferBudget> budget) {
  local_.use_budget(budget);
  FileSystem::use_budget(std::move(budget));
}

Result<std::unique_ptr<fs::FileSystem>> S3FileSystem::open(async::Runtime& runtime, const std::string& root,
                                                           Config config,
                                                           std::shared_ptr<Transport> transport,
                                                           Configure others) {
  std::string normalized = STROM_TRY(normalize_root(fs::LocalFileSystem(runtime, "/"), root));
  return std::unique_ptr<fs::FileSystem>(new S3FileSystem(runtime, std::move(normalized), std::move(config),
                                                          std::move(transport), std::move(others)));
}

Result<std::string> S3FileSystem::resolve_root(const std::string& uri) const {
  return normalize_root(local_, uri);
}

Task<Status> S3FileSystem::put(EventLoop& loop, std::string path, Slice content, uint32_t crc32c,
                               Hedging hedging, Deadline deadline) {
  const auto [store, object] = STROM_CO_TRY(locate(path));
  co_return co_await store.objects(loop, deadline).put(object, std::move(content), crc32c, hedging);
}

Task<Status> S3FileSystem::write(EventLoop& loop, std::string path, Buffer content, Deadline deadline) {
  if (!is_object_uri(path)) return local_.write(loop, std::move(path), std::move(content), deadline);
  const uint32_t checksum = crc32c(content);
  return put(loop, std::move(path), Slice::own(std::move(content)), checksum, Hedging::kOff, deadline);
}

Task<Status> S3FileSystem::write_immutable(EventLoop& loop, std::string path, Buffer content,
                                           Deadline deadline) {
  if (!is_object_uri(path)) return local_.write(loop, std::move(path), std::move(content), deadline);
  const uint32_t checksum = crc32c(content);
  return put(loop, std::move(path), Slice::own(std::move(content)), checksum, Hedging::kOn, deadline);
}

Task<Status> S3FileSystem::write_shared(EventLoop& loop, std::string path, Slice content, uint32_t crc32c,
                                        Deadline deadline) {
  if (!is_object_uri(path))
    return local_.write_shared(loop, std::move(path), std::move(content), crc32c, deadline);
  return put(loop, std::move(path), std::move(content), crc32c, Hedging::kOn, deadline);
}

Task<Result<bool>> S3FileSystem::create(EventLoop& loop, std::string path, Buffer content,
                                        Deadline deadline) {
  if (!is_object_uri(path))
    co_return co_await local_.create(loop, std::move(path), std::move(content), deadline);
  const auto [store, object] = STROM_CO_TRY(locate(path));
  Objects objects = store.objects(loop, deadline);
  const Status usable =
      co_await store.probes.require_conditional_writes(objects, object, Probes::Use::kCreate);
  if (usable.code() == ErrorCode::kInvalidConfig) co_return usable.error();
  if (!usable.ok()) co_return in_context(usable.error(), "failed to create {}", path);
  const uint32_t checksum = crc32c(content);
  co_return co_await objects.put_if_absent(object, Slice::own(std::move(content)), checksum);
}

Task<Result<std::optional<Buffer>>> S3FileSystem::read(EventLoop& loop, std::string path, Deadline deadline) {
  if (!is_object_uri(path)) co_return co_await local_.read(loop, std::move(path), deadline);
  const auto [store, object] = STROM_CO_TRY(locate(path));
  Objects objects = store.objects(loop, deadline);
  auto first = STROM_CO_TRY(co_await objects.get(object, 0, store.config.part_bytes, "", Hedging::kOn));
  if (!first) co_return std::optional<Buffer>();
  if (first->object_size > fs::kMaxWholeReadBytes) {
    co_return make_error(ErrorCode::kStorage, "{} has {} bytes, expected at most {}", path,
                         first->object_size, fs::kMaxWholeReadBytes);
  }
  const ObjectRead whole{objects, loop, deadline, store.config.part_bytes};
  Buffer bytes = STROM_CO_TRY(co_await whole.rest(object, *std::move(first), 0, UINT64_MAX));
  co_return std::optional(std::move(bytes));
}

Task<Result<Buffer>> S3FileSystem::read_range(EventLoop& loop, std::string path, uint64_t offset,
                                              uint64_t length, Deadline deadline) {
  if (!is_object_uri(path)) return local_.read_range(loop, std::move(path), offset, length, deadline);
  return read_object_range(*this, loop, {std::move(path), offset, length}, false, deadline);
}

Task<Result<Buffer>> S3FileSystem::prefetch_range(EventLoop& loop, std::string path, uint64_t offset,
                                                  uint64_t length, Deadline deadline) {
  if (!is_object_uri(path)) return local_.prefetch_range(loop, std::move(path), offset, length, deadline);
  return read_object_range(*this, loop, {std::move(path), offset, length}, true, deadline);
}

Task<Result<std::vector<fs::FileEntry>>> S3FileSystem::list(EventLoop& loop, std::string directory,
                                                            Deadline deadline) {
  if (!is_object_uri(directory)) co_return co_await local_.list(loop, std::move(directory), deadline);
  const auto [store, parent] = STROM_CO_TRY(locate(directory));
  co_return co_await list_entries(store.objects(loop, deadline), parent, false, "");
}

Task<Result<std::vector<fs::FileEntry>>> S3FileSystem::list_after(EventLoop& loop, std::string directory,
                                                                  std::string name, Deadline deadline) {
  if (!is_object_uri(directory))
    co_return co_await local_.list_after(loop, std::move(directory), std::move(name), deadline);
  const auto [store, parent] = STROM_CO_TRY(locate(directory));
  auto entries = STROM_CO_TRY(co_await list_entries(store.objects(loop, deadline), parent, false, name));
  // A store may start earlier.
  std::erase_if(entries,
                [&](const fs::FileEntry& entry) { return entry.is_directory || entry.name <= name; });
  co_return entries;
}

Task<Result<std::vector<fs::FileEntry>>> S3FileSystem::list_tree(EventLoop& loop, std::string directory,
                                                                 Deadline deadline) {
  if (!is_object_uri(directory)) co_return co_await local_.list_tree(loop, std::move(directory), deadline);
  const auto [store, parent] = STROM_CO_TRY(locate(directory));
  co_return co_await list_entries(store.objects(loop, deadline), parent, true, "");
}

Task<Status> S3FileSystem::remove(EventLoop& loop, std::string path, Deadline deadline) {
  if (!is_object_uri(path)) co_return co_await local_.remove(loop, std::move(path), deadline);
  const auto [store, object] = STROM_CO_TRY(locate(path));
  co_return co_await store.objects(loop, deadline).remove(object);
}

Task<Status> S3FileSystem::remove_all(EventLoop& loop, std::string directory, Deadline deadline) {
  if (!is_object_uri(directory)) co_return co_await local_.remove_all(loop, std::move(directory), deadline);
  const auto [store, parent] = STROM_CO_TRY(locate(directory));
  if (parent.key.empty())
    co_return make_error(ErrorCode::kStorage, "refusing to delete all objects of {}", parent.uri());
  Objects objects = store.objects(loop, deadline);
  std::vector<std::string> directories{parent.key};
  Listing page;
  do {
    page = STROM_CO_TRY(co_await objects.list(parent, true, page.next_token));
    std::vector<Location> listed;
    for (const ListedObject& object : page.objects) {
      if (object.is_directory) {
        directories.push_back(object.key);
      } else {
        listed.push_back(parent.with_key(object.key));
      }
    }
    STROM_CO_TRY(co_await remove_objects(objects, loop, std::move(listed)));
  } while (!page.next_token.empty());
  // A directory can be deleted only after those below it.
  std::ranges::sort(directories, std::greater());
  for (std::string& key : directories)
    STROM_CO_TRY(co_await objects.remove_directory(parent.with_key(std::move(key))));
  co_return Status();
}

Task<Status> S3FileSystem::remove_known(EventLoop& loop, std::string directory,
                                        std::vector<std::string> names, Deadline deadline) {
  if (!is_object_uri(directory)) co_return co_await local_.remove_all(loop, std::move(directory), deadline);
  const auto [store, parent] = STROM_CO_TRY(locate(directory));
  std::vector<Location> known;
  known.reserve(names.size());
  for (const std::string& name : names) known.push_back(parent.with_key(parent.prefix() + name));
  Objects objects = store.objects(loop, deadline);
  STROM_CO_TRY(co_await remove_objects(objects, loop, std::move(known)));
  co_return co_await objects.remove_directory(parent);
}

Task<Result<uint64_t>> S3FileSystem::free_bytes(EventLoop& loop, std::string directory) {
  if (!is_object_uri(directory)) co_return co_await local_.free_bytes(loop, std::move(directory));
  co_return uint64_t{UINT64_MAX};
}

}  // namespace strom::objectstore

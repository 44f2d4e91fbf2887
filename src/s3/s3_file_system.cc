#include "s3/s3_file_system.h"

#include "async/join.h"
#include "base/crc32c.h"
#include "fs/concurrent.h"
#include "fs/limits.h"
#include "fs/parts.h"
#include "s3/session_policy.h"

namespace strom::s3 {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr uint64_t kMaxHedgedRangeBytes = uint64_t{4} << 20;
constexpr size_t kConcurrentDeletes = 4;
constexpr async::Duration kTokenTime = std::chrono::seconds(20);

Result<std::string> normalize_root(const fs::FileSystem& local, const std::string& uri) {
  if (!is_s3_uri(uri)) return local.resolve_root(uri);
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

Task<Result<Buffer>> read_object_range(ObjectRead read, std::string path, uint64_t offset, uint64_t length) {
  const Location object = STROM_CO_TRY(parse_location(path));
  auto first = STROM_CO_TRY(
      co_await read.objects.get(object, offset, std::clamp<uint64_t>(length, 1, read.part_bytes), "",
                                length <= kMaxHedgedRangeBytes ? Hedging::kOn : Hedging::kOff));
  if (!first)
    co_return make_error(ErrorCode::kStorage, Cause::kNotFound, "failed to read {}: not found", path);
  co_return co_await read.rest(object, *std::move(first), offset, length);
}

Task<Result<std::vector<fs::FileEntry>>> list_entries(Objects store, std::string directory, bool recursive,
                                                      std::string after) {
  const Location parent = STROM_CO_TRY(parse_location(directory));
  const size_t skipped = parent.prefix().size();
  std::vector<fs::FileEntry> entries;
  Listing page;
  do {
    page = STROM_CO_TRY(co_await store.list(parent, recursive, page.next_token, after));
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
                           std::shared_ptr<Transport> transport)
    : runtime_(runtime),
      root_(std::move(root)),
      config_(std::move(config)),
      local_(runtime, root_),
      client_(runtime, config_, std::move(transport)),
      identity_(runtime, config_, client_),
      uploads_(config_.max_background_requests()),
      downloads_(config_.max_background_requests()),
      probe_id_(runtime.random()) {
  local_.use_budget(budget());
}

void S3FileSystem::use_budget(std::shared_ptr<fs::TransferBudget> budget) {
  local_.use_budget(budget);
  FileSystem::use_budget(std::move(budget));
}

Result<std::unique_ptr<fs::FileSystem>> S3FileSystem::open(async::Runtime& runtime, const std::string& root,
                                                           Config config,
                                                           std::shared_ptr<Transport> transport) {
  std::string normalized = STROM_TRY(normalize_root(fs::LocalFileSystem(runtime, "/"), root));
  return std::unique_ptr<fs::FileSystem>(
      new S3FileSystem(runtime, std::move(normalized), std::move(config), std::move(transport)));
}

Result<std::string> S3FileSystem::resolve_root(const std::string& uri) const {
  return normalize_root(local_, uri);
}

Task<Status> S3FileSystem::write(EventLoop& loop, std::string path, Buffer content, Deadline deadline) {
  if (!is_s3_uri(path)) co_return co_await local_.write(loop, std::move(path), std::move(content), deadline);
  Location object = STROM_CO_TRY(parse_location(path));
  const uint32_t checksum = crc32c(content);
  co_return co_await objects(loop, deadline).put(std::move(object), Slice::own(std::move(content)), checksum);
}

Task<Status> S3FileSystem::write_immutable(EventLoop& loop, std::string path, Buffer content,
                                           Deadline deadline) {
  if (!is_s3_uri(path)) co_return co_await local_.write(loop, std::move(path), std::move(content), deadline);
  Location object = STROM_CO_TRY(parse_location(path));
  const uint32_t checksum = crc32c(content);
  co_return co_await objects(loop, deadline)
      .put(std::move(object), Slice::own(std::move(content)), checksum, Hedging::kOn);
}

Task<Status> S3FileSystem::write_shared(EventLoop& loop, std::string path, Slice content, uint32_t crc32c,
                                        Deadline deadline) {
  if (!is_s3_uri(path))
    co_return co_await local_.write_shared(loop, std::move(path), std::move(content), crc32c, deadline);
  Location object = STROM_CO_TRY(parse_location(path));
  co_return co_await objects(loop, deadline).put(std::move(object), std::move(content), crc32c, Hedging::kOn);
}

Task<Result<bool>> S3FileSystem::create(EventLoop& loop, std::string path, Buffer content,
                                        Deadline deadline) {
  if (!is_s3_uri(path)) co_return co_await local_.create(loop, std::move(path), std::move(content), deadline);
  Location object = STROM_CO_TRY(parse_location(path));
  const uint32_t checksum = crc32c(content);
  co_return co_await objects(loop, deadline)
      .put_if_absent(std::move(object), Slice::own(std::move(content)), checksum);
}

Task<Result<std::optional<Buffer>>> S3FileSystem::read(EventLoop& loop, std::string path, Deadline deadline) {
  if (!is_s3_uri(path)) co_return co_await local_.read(loop, std::move(path), deadline);
  const Location object = STROM_CO_TRY(parse_location(path));
  Objects store = objects(loop, deadline);
  auto first = STROM_CO_TRY(co_await store.get(object, 0, config_.part_bytes, "", Hedging::kOn));
  if (!first) co_return std::optional<Buffer>();
  if (first->object_size > fs::kMaxWholeReadBytes) {
    co_return make_error(ErrorCode::kStorage, "{} has {} bytes, expected at most {}", path,
                         first->object_size, fs::kMaxWholeReadBytes);
  }
  const ObjectRead whole{store, loop, deadline, config_.part_bytes};
  Buffer bytes = STROM_CO_TRY(co_await whole.rest(object, *std::move(first), 0, UINT64_MAX));
  co_return std::optional(std::move(bytes));
}

Task<Result<Buffer>> S3FileSystem::read_range(EventLoop& loop, std::string path, uint64_t offset,
                                              uint64_t length, Deadline deadline) {
  if (!is_s3_uri(path)) return local_.read_range(loop, std::move(path), offset, length, deadline);
  return read_object_range({objects(loop, deadline), loop, deadline, config_.part_bytes}, std::move(path),
                           offset, length);
}

Task<Result<Buffer>> S3FileSystem::prefetch_range(EventLoop& loop, std::string path, uint64_t offset,
                                                  uint64_t length, Deadline deadline) {
  if (!is_s3_uri(path)) return local_.prefetch_range(loop, std::move(path), offset, length, deadline);
  return read_object_range(
      {objects(loop, deadline).in_background(deadline), loop, deadline, config_.part_bytes}, std::move(path),
      offset, length);
}

Task<Result<std::vector<fs::FileEntry>>> S3FileSystem::list(EventLoop& loop, std::string directory,
                                                            Deadline deadline) {
  if (!is_s3_uri(directory)) co_return co_await local_.list(loop, std::move(directory), deadline);
  co_return co_await list_entries(objects(loop, deadline), std::move(directory), false, "");
}

Task<Result<std::vector<fs::FileEntry>>> S3FileSystem::list_after(EventLoop& loop, std::string directory,
                                                                  std::string name, Deadline deadline) {
  if (!is_s3_uri(directory))
    co_return co_await local_.list_after(loop, std::move(directory), std::move(name), deadline);
  auto entries =
      STROM_CO_TRY(co_await list_entries(objects(loop, deadline), std::move(directory), false, name));
  // A store may ignore `start-after`.
  std::erase_if(entries,
                [&](const fs::FileEntry& entry) { return entry.is_directory || entry.name <= name; });
  co_return entries;
}

Task<Result<std::vector<fs::FileEntry>>> S3FileSystem::list_tree(EventLoop& loop, std::string directory,
                                                                 Deadline deadline) {
  if (!is_s3_uri(directory)) co_return co_await local_.list_tree(loop, std::move(directory), deadline);
  co_return co_await list_entries(objects(loop, deadline), std::move(directory), true, "");
}

Task<Status> S3FileSystem::remove(EventLoop& loop, std::string path, Deadline deadline) {
  if (!is_s3_uri(path)) co_return co_await local_.remove(loop, std::move(path), deadline);
  Location object = STROM_CO_TRY(parse_location(path));
  co_return co_await objects(loop, deadline).remove(std::move(object));
}

Task<Status> S3FileSystem::remove_all(EventLoop& loop, std::string directory, Deadline deadline) {
  if (!is_s3_uri(directory)) co_return co_await local_.remove_all(loop, std::move(directory), deadline);
  const Location parent = STROM_CO_TRY(parse_location(directory));
  if (parent.key.empty())
    co_return make_error(ErrorCode::kStorage, "refusing to delete all objects of {}", parent.uri());
  Objects store = objects(loop, deadline);
  Listing page;
  do {
    page = STROM_CO_TRY(co_await store.list(parent, true, page.next_token));
    std::vector<Location> listed;
    listed.reserve(page.objects.size());
    for (const ListedObject& object : page.objects) listed.push_back(parent.with_key(object.key));
    STROM_CO_TRY(co_await remove_objects(store, loop, std::move(listed)));
  } while (!page.next_token.empty());
  co_return Status();
}

Task<Status> S3FileSystem::remove_known(EventLoop& loop, std::string directory,
                                        std::vector<std::string> names, Deadline deadline) {
  if (!is_s3_uri(directory)) co_return co_await local_.remove_all(loop, std::move(directory), deadline);
  const Location parent = STROM_CO_TRY(parse_location(directory));
  std::vector<Location> known;
  known.reserve(names.size());
  for (const std::string& name : names) known.push_back(parent.with_key(parent.prefix() + name));
  Objects store = objects(loop, deadline);
  co_return co_await remove_objects(store, loop, std::move(known));
}

Task<Result<uint64_t>> S3FileSystem::free_bytes(EventLoop& loop, std::string directory) {
  if (!is_s3_uri(directory)) co_return co_await local_.free_bytes(loop, std::move(directory));
  co_return uint64_t{UINT64_MAX};
}

Task<Result<fs::AccessToken>> S3FileSystem::access_token(EventLoop& loop,
                                                         std::vector<std::string> more_roots) {
  std::vector<Location> roots = config_.roots;
  for (const std::string& uri : more_roots) {
    auto root = parse_location(uri);
    if (root.ok() && std::ranges::find(roots, *root) == roots.end()) roots.push_back(*std::move(root));
  }
  if (roots.empty()) co_return fs::AccessToken();
  co_return co_await identity_.client_token(loop, std::move(roots), Deadline::after(loop, kTokenTime));
}

bool S3FileSystem::can_scope(const fs::TokenScope& scope) const {
  const std::string policy = scoped_policy(scope, config_);
  return policy.empty() ||
         (config_.session_policies && policy.size() <= kMaxPolicyBytes && !identity_.is_too_large(policy));
}

Task<Result<fs::AccessToken>> S3FileSystem::scoped_token(EventLoop& loop, fs::TokenScope scope) {
  return identity_.scoped_token(loop, std::move(scope), Deadline::after(loop, kTokenTime));
}

}  // namespace strom::s3

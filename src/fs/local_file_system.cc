#include "fs/local_file_system.h"

#include "base/crc32c.h"
#include "base/object_stores.h"
#include "fs/limits.h"
#include "fs/local_parts.h"
#include "fs/pending.h"
#include "fs/uri.h"

namespace strom::fs {

using async::Deadline;
using async::Disk;
using async::OpenMode;
using async::Task;

namespace {

constexpr size_t kPartBytes = 1 << 20;
constexpr std::string_view kTemporary = ".tmp";

// Disks speak of logs.
template <class T>
Result<T> as_storage(Result<T> result) {
  if (result.ok()) return result;
  return Error{ErrorCode::kStorage, result.error().message, result.cause()};
}

// The error has Cause::kNotFound only if the disk confirms that the file is absent.
Result<std::unique_ptr<async::File>> open_to_read(Disk& disk, const std::string& path) {
  auto file = disk.open(path, OpenMode::kRead);
  if (file.ok() || file.cause() != Cause::kNone || STROM_TRY(disk.status(path))) return file;
  return Error{file.code(), file.error().message, Cause::kNotFound};
}

// Reads all of a file, and writes it to `to` unless that is null.
Result<Content> go_through(const async::File& from, async::File* to) {
  Content content;
  SharedBuffer part(kPartBytes);
  while (true) {
    const size_t count = STROM_TRY(from.read(content.size, part.bytes()));
    if (count == 0) return content;
    const ByteView bytes = ByteView(part.bytes()).first(count);
    if (to != nullptr) STROM_TRY(to->write(content.size, bytes));
    content.crc32c = crc32c(bytes, content.crc32c);
    content.size += count;
  }
}

Result<Content> copy_file(Disk& disk, const Copy& copy) {
  const std::string from = STROM_TRY(local_path(copy.from));
  const std::string to = STROM_TRY(local_path(copy.to));
  const std::string temporary = to + std::string(kTemporary);
  auto source = STROM_TRY(open_to_read(disk, from));
  STROM_TRY(make_directories(disk, async::parent_path(to)));
  auto target = STROM_TRY(disk.open(temporary, OpenMode::kCreate));
  STROM_TRY(target->truncate(0));
  auto content = go_through(*source, target.get());
  Status done = content.ok() ? target->sync() : Status(content.error());
  if (done.ok()) done = disk.rename(temporary, to);
  if (done.ok()) done = disk.sync_directory(async::parent_path(to));
  if (done.ok()) return content;
  (void)disk.remove(temporary);  // perhaps the disk is full: what was written would keep it so
  return done.error();
}

Status write_file(Disk& disk, const std::string& uri, const Buffer& content) {
  const std::string path = STROM_TRY(local_path(uri));
  STROM_TRY(make_directories(disk, async::parent_path(path)));
  Status written = disk.replace_file(path, content);
  if (!written.ok()) (void)disk.remove(path + std::string(kTemporary));
  return written;
}

// `id` keeps the temporary files of concurrent writers apart.
Result<bool> create_file(Disk& disk, const std::string& uri, const Buffer& content, uint64_t id) {
  const std::string path = STROM_TRY(local_path(uri));
  const std::string temporary = fmt::format("{}.{:016x}{}", path, id, kTemporary);
  STROM_TRY(make_directories(disk, async::parent_path(path)));
  auto file = STROM_TRY(disk.open(temporary, OpenMode::kCreate));
  Status written = file->write(0, content);
  if (written.ok()) written = file->sync();
  Result<bool> created =
      written.ok() ? disk.rename_if_absent(temporary, path) : Result<bool>(written.error());
  if (!created.ok() || !*created) (void)disk.remove(temporary);
  if (created.ok()) STROM_TRY(disk.sync_directory(async::parent_path(path)));
  return created;
}

Result<std::optional<Buffer>> read_file(Disk& disk, const std::string& uri) {
  const std::string path = STROM_TRY(local_path(uri));
  if (!STROM_TRY(disk.status(path))) return std::optional<Buffer>();
  return std::optional<Buffer>(STROM_TRY(disk.read_file(path, kMaxWholeReadBytes)));
}

Result<Buffer> read_file_range(Disk& disk, const std::string& uri, uint64_t offset, uint64_t length) {
  const auto file = STROM_TRY(open_to_read(disk, STROM_TRY(local_path(uri))));
  const uint64_t size = STROM_TRY(file->size());
  if (offset >= size) return Buffer();
  Buffer content(std::min(length, size - offset));
  content.resize(STROM_TRY(file->read(offset, content)));
  return content;
}

Result<std::vector<FileEntry>> list_directory(Disk& disk, const std::string& uri) {
  const std::string path = STROM_TRY(local_path(uri));
  std::vector<FileEntry> entries;
  if (!STROM_TRY(disk.status(path))) return entries;
  for (async::DirectoryEntry& found : STROM_TRY(disk.list(path))) {
    std::optional status = async::FileStatus{.is_directory = true};
    if (!found.is_directory) status = STROM_TRY(disk.status(async::join_path(path, found.name)));
    if (!status) continue;  // it went meanwhile
    entries.push_back({.name = std::move(found.name),
                       .size = status->size,
                       .is_directory = status->is_directory,
                       .modified_ms = status->modified_ms});
  }
  return entries;
}

// A call that has started cannot be interrupted; one that is still queued at its deadline never starts.
template <class F, class R = std::invoke_result_t<F, Disk&>>
Task<R> until_deadline(async::Runtime& runtime, async::EventLoop& loop, std::string path, Deadline deadline,
                       F work) {
  if (deadline.stopped() || deadline.passed(loop)) co_return interrupted(path, deadline);
  auto pending = std::make_shared<Pending<R>>(loop);
  runtime.remote_pool().submit([&disk = runtime.disk(), pending, work = std::move(work)] {
    if (!pending->abandoned()) pending->set(as_storage(work(disk)));
  });
  std::optional<R> result = co_await pending->wait(deadline);
  if (!result) co_return interrupted(path, deadline);
  co_return *std::move(result);
}

// Runs `work(Disk&)`, which owns all else that it needs, on the remote pool.
template <class F>
auto on_disk(async::Runtime& runtime, async::EventLoop& loop, const std::string& path, Deadline deadline,
             F work) {
  if (deadline.at != async::Instant::never() || deadline.stop != nullptr)
    return until_deadline(runtime, loop, path, deadline, std::move(work));
  return async::run_on(runtime.remote_pool(), loop,
                       [&disk = runtime.disk(), work = std::move(work)] { return as_storage(work(disk)); });
}

// Work that is abandoned at its deadline keeps its thread, and therefore its permit.
template <class F, class R = std::invoke_result_t<F, Disk&>>
Task<R> on_bulk_thread(BulkIo io, std::string name, Deadline deadline, F work) {
  struct Thread {
    std::shared_ptr<TransferBudget> budget;
    Semaphore::Permit permit;
  };
  Semaphore::Permit permit = co_await io.budget.bulk_threads().acquire(io.loop, deadline);
  if (permit == nullptr) co_return interrupted(name, deadline);
  auto held = [work = std::move(work), thread = Thread{io.budget.shared_from_this(), std::move(permit)}](
                  Disk& disk) { return work(disk); };
  co_return co_await on_disk(io.runtime, io.loop, name, deadline, std::move(held));
}

Task<Result<Content>> copy_on_bulk_thread(BulkIo io, std::string name, const Copy& copy, Deadline deadline) {
  return on_bulk_thread(io, std::move(name), deadline, [copy](Disk& disk) { return copy_file(disk, copy); });
}

Result<std::string> absolute_root(Disk& disk, const std::string& root) {
  const std::string_view scheme = scheme_of(root);
  if (!scheme.empty() && scheme != "file") {
    return make_error(
        ErrorCode::kInvalidConfig,
        "remote.data.dir: {}:// is not supported; use {}, or a directory that all servers and clients "
        "mount at the same path",
        scheme, kObjectStoreSchemes);
  }
  auto path = local_path(root);
  if (path.ok()) path = disk.absolute(*path);
  if (!path.ok()) return make_error(ErrorCode::kInvalidConfig, "remote.data.dir: {}", path.error().message);
  while (path->size() > 1 && path->ends_with('/')) path->pop_back();
  return path;
}

}  // namespace

Result<std::string> LocalFileSystem::resolve_root(const std::string& uri) const {
  return absolute_root(runtime_.disk(), uri);
}

Task<Status> LocalFileSystem::write(async::EventLoop& loop, std::string path, Buffer content,
                                    Deadline deadline) {
  return on_disk(runtime_, loop, path, deadline, [path, content = std::move(content)](Disk& disk) {
    return write_file(disk, path, content);
  });
}

Task<Result<bool>> LocalFileSystem::create(async::EventLoop& loop, std::string path, Buffer content,
                                           Deadline deadline) {
  return on_disk(runtime_, loop, path, deadline,
                 [path, content = std::move(content), id = runtime_.random()](Disk& disk) {
                   return create_file(disk, path, content, id);
                 });
}

Task<Result<Content>> LocalFileSystem::upload(async::EventLoop& loop, Copy copy, Deadline deadline) {
  return copy_on_bulk_thread({runtime_, loop, *budget()}, copy.to, copy, deadline);
}

Task<Result<Content>> LocalFileSystem::download(async::EventLoop& loop, Copy copy, Deadline deadline) {
  return copy_on_bulk_thread({runtime_, loop, *budget()}, copy.from, copy, deadline);
}

Task<Result<std::optional<Buffer>>> LocalFileSystem::read(async::EventLoop& loop, std::string path,
                                                          Deadline deadline) {
  return on_disk(runtime_, loop, path, deadline, [path](Disk& disk) { return read_file(disk, path); });
}

Task<Result<Buffer>> LocalFileSystem::read_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                                 uint64_t length, Deadline deadline) {
  return on_disk(runtime_, loop, path, deadline,
                 [path, offset, length](Disk& disk) { return read_file_range(disk, path, offset, length); });
}

Task<Result<Buffer>> LocalFileSystem::prefetch_range(async::EventLoop& loop, std::string path,
                                                     uint64_t offset, uint64_t length, Deadline deadline) {
  return on_bulk_thread({runtime_, loop, *budget()}, path, deadline, [path, offset, length](Disk& disk) {
    return read_file_range(disk, path, offset, length);
  });
}

Task<Result<Slice>> LocalFileSystem::read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                               SharedBuffer into, Deadline deadline) {
  auto read = [path, offset, into = std::move(into)](Disk& disk) -> Result<Slice> {
    const auto file = STROM_TRY(open_to_read(disk, STROM_TRY(local_path(path))));
    if (offset >= STROM_TRY(file->size())) return Slice();
    const size_t count = STROM_TRY(file->read(offset, into.bytes()));
    return Slice(into).sub(0, count);
  };
  return on_bulk_thread({runtime_, loop, *budget()}, path, deadline, std::move(read));
}

Result<std::unique_ptr<PartSink>> LocalFileSystem::open_sink(async::EventLoop& loop,
                                                             const std::string& path) {
  return make_local_sink({runtime_, loop, *budget()}, STROM_TRY(local_path(path)), kDefaultPartBytes);
}

Task<Result<std::vector<FileEntry>>> LocalFileSystem::list(async::EventLoop& loop, std::string directory,
                                                           Deadline deadline) {
  return on_disk(runtime_, loop, directory, deadline, [directory](Disk& disk) {
    auto entries = list_directory(disk, directory);
    // On NFS, a file that another machine has just deleted can have a stale handle.
    if (entries.cause() == Cause::kIo) entries = list_directory(disk, directory);
    return entries;
  });
}

Task<Status> LocalFileSystem::remove(async::EventLoop& loop, std::string path, Deadline deadline) {
  return on_disk(runtime_, loop, path, deadline,
                 [path](Disk& disk) -> Status { return disk.remove(STROM_TRY(local_path(path))); });
}

Task<Status> LocalFileSystem::remove_all(async::EventLoop& loop, std::string directory, Deadline deadline) {
  return on_disk(runtime_, loop, directory, deadline, [directory](Disk& disk) -> Status {
    return disk.remove_all(STROM_TRY(local_path(directory)));
  });
}

Task<Result<uint64_t>> LocalFileSystem::free_bytes(async::EventLoop& loop, std::string directory) {
  return on_disk(runtime_, loop, directory, {}, [directory](Disk& disk) -> Result<uint64_t> {
    std::string path = STROM_TRY(local_path(directory));
    while (!disk.exists(path) && path != async::parent_path(path)) path = async::parent_path(path);
    return STROM_TRY(disk.space(path)).free_bytes;
  });
}

Status make_directories(Disk& disk, const std::string& path) {
  if (path.empty() || disk.exists(path)) return {};
  const std::string above = async::parent_path(path);
  if (above != path && above != ".") STROM_TRY(make_directories(disk, above));
  STROM_TRY(disk.create_directories(path));
  return above == "." ? Status() : disk.sync_directory(above);
}

Result<Content> content_of(Disk& disk, const std::string& path) {
  return go_through(*STROM_TRY(disk.open(path, OpenMode::kRead)), nullptr);
}

Result<std::unique_ptr<FileSystem>> open_file_system(async::Runtime& runtime, const std::string& root) {
  std::string path = STROM_TRY(absolute_root(runtime.disk(), root));
  return std::unique_ptr<FileSystem>(std::make_unique<LocalFileSystem>(runtime, std::move(path)));
}

}  // namespace strom::fs

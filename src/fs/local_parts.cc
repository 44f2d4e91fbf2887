#include "fs/local_parts.h"

#include <algorithm>

#include "async/turns.h"
#include "base/crc32c.h"
#include "fs/local_file_system.h"

namespace strom::fs {

using async::Deadline;
using async::Task;

namespace {

// A chunk is still in the L2 cache when its checksum is computed.
constexpr size_t kChecksumChunkBytes = size_t{256} << 10;

// The deadline ends only the wait for a thread, so `work` may refer to the caller's variables.
Task<Status> run_bulk_io(BulkIo io, std::string name, Deadline deadline, std::function<Status()> work) {
  const Semaphore::Permit thread = co_await io.budget.bulk_threads().acquire(io.loop, deadline);
  if (thread == nullptr) co_return interrupted(name, deadline);
  const Status done = co_await async::run_on(io.runtime.remote_pool(), io.loop, std::move(work));
  if (!done.ok()) co_return Error{ErrorCode::kStorage, done.error().message};
  co_return Status();
}

struct SourceFile {
  std::string path;
  std::unique_ptr<async::File> file = nullptr;
};

Task<Result<Part>> read_local_part(BulkIo io, std::shared_ptr<const SourceFile> source, uint64_t offset,
                                   SharedBuffer into, Deadline deadline) {
  Part part{.bytes = Slice(into)};
  const auto read = [&]() -> Status {
    for (size_t done = 0; done < into.size(); done += kChecksumChunkBytes) {
      const MutableBytes chunk =
          into.bytes().subspan(done, std::min(kChecksumChunkBytes, into.size() - done));
      if (STROM_TRY(source->file->read(offset + done, chunk)) != chunk.size())
        return make_error(ErrorCode::kStorage, "{} was truncated during its upload", source->path);
      part.crc32c = crc32c(chunk, part.crc32c);
    }
    return {};
  };
  STROM_CO_TRY(co_await run_bulk_io(io, source->path, deadline, read));
  co_return part;
}

class LocalSink final : public PartSink {
 public:
  LocalSink(BulkIo io, std::string path, uint64_t part_bytes)
      : io_(io), disk_(io.runtime.disk()), path_(std::move(path)), part_bytes_(part_bytes), turns_(io.loop) {}

  uint64_t part_bytes(uint64_t /*size*/) const override { return part_bytes_; }

  Task<Status> put_whole(Part content, Deadline deadline) override {
    const auto write_all = [&]() -> Status {
      STROM_TRY(write(0, content.bytes.view()));
      return publish();
    };
    co_return co_await run_bulk_io(io_, path_, deadline, write_all);
  }

  Task<Status> put(PartPosition position, Part part, Deadline deadline) override {
    const auto turn = co_await turns_.next();  // One thread at a time may write to a file.
    const auto write_part = [&] { return write(position.offset, part.bytes.view()); };
    co_return co_await run_bulk_io(io_, path_, deadline, write_part);
  }

  Task<Status> complete(Deadline deadline) override {
    return run_bulk_io(io_, path_, deadline, [this] { return publish(); });
  }

  Task<void> abort() override {
    const auto discard = [this] {
      file_.reset();
      return disk_.remove(temporary());
    };
    if (has_begun_) (void)co_await run_bulk_io(io_, path_, {}, discard);
  }

 private:
  std::string temporary() const { return path_ + ".tmp"; }

  Status write(uint64_t offset, ByteView bytes) {
    if (file_ == nullptr) {
      has_begun_ = true;
      STROM_TRY(make_directories(disk_, async::parent_path(path_)));
      auto file = STROM_TRY(disk_.open(temporary(), async::OpenMode::kCreate));
      STROM_TRY(file->truncate(0));
      file_ = std::move(file);
    }
    return file_->write(offset, bytes);
  }

  Status publish() {
    STROM_TRY(file_->sync());
    file_.reset();
    STROM_TRY(disk_.rename(temporary(), path_));
    return disk_.sync_directory(async::parent_path(path_));
  }

  const BulkIo io_;
  async::Disk& disk_;
  const std::string path_;
  const uint64_t part_bytes_;
  async::Turns turns_;
  std::unique_ptr<async::File> file_;
  bool has_begun_ = false;
};

}  // namespace

Task<Result<PartSource>> open_local_source(BulkIo io, std::string path, Deadline deadline) {
  const auto opened = std::make_shared<SourceFile>(SourceFile{.path = path});
  PartSource source{.name = path, .read = std::bind_front(read_local_part, io, opened)};
  const auto open = [&]() -> Status {
    opened->file = STROM_TRY(io.runtime.disk().open(path, async::OpenMode::kRead));
    source.size = STROM_TRY(opened->file->size());
    return {};
  };
  STROM_CO_TRY(co_await run_bulk_io(io, path, deadline, open));
  co_return source;
}

std::unique_ptr<PartSink> make_local_sink(BulkIo io, std::string path, uint64_t part_bytes) {
  return std::make_unique<LocalSink>(io, std::move(path), part_bytes);
}

Task<Result<Part>> checksum_part(BulkIo io, std::string name, Slice bytes, Deadline deadline) {
  Part part{.bytes = std::move(bytes)};
  const auto compute = [&part] {
    part.crc32c = crc32c(part.bytes.view());
    return Status();
  };
  STROM_CO_TRY(co_await run_bulk_io(io, std::move(name), deadline, compute));
  co_return part;
}

}  // namespace strom::fs

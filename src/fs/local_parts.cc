// Writes a local file from parts.
#include "async/worker.h"
#include "fs/local_file_system.h"
#include "fs/uri.h"

namespace strom::fs {

namespace {

constexpr uint64_t kStreamedPartBytes = uint64_t{8} << 20;

// A file under a temporary name. Its calls block.
class StagedFile {
 public:
  StagedFile(async::Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}

  Status append(ByteView bytes, bool is_last) {
    if (file_ == nullptr) {
      STROM_TRY(make_directories(disk_, async::parent_path(path_)));
      file_ = STROM_TRY(disk_.open(temporary(), async::OpenMode::kCreate));
      STROM_TRY(file_->truncate(0));
    }
    STROM_TRY(file_->write(size_, bytes));
    size_ += bytes.size();
    if (!is_last) return {};
    STROM_TRY(file_->sync());
    STROM_TRY(disk_.rename(temporary(), path_));
    return disk_.sync_directory(async::parent_path(path_));
  }

  Status discard() {
    file_.reset();
    return disk_.remove(temporary());
  }

 private:
  std::string temporary() const { return path_ + ".tmp"; }

  async::Disk& disk_;
  const std::string path_;
  std::unique_ptr<async::File> file_;
  uint64_t size_ = 0;
};

}  // namespace

async::Task<Status> LocalFileSystem::write_parts(async::EventLoop& loop, std::string path, uint64_t size,
                                                 NextPart next) {
  StagedFile file(runtime_.disk(), STROM_CO_TRY(local_path(path)));
  Status done;
  for (bool is_last = false; done.ok() && !is_last;) {
    const uint64_t length = std::min(size, kStreamedPartBytes);
    size -= length;
    is_last = size == 0;
    const Result<Part> part = co_await next(length);
    if (!part.ok()) {
      done = part.error();
      break;
    }
    done = co_await async::run_on(runtime_.remote_pool(), loop,
                                  [&] { return file.append(part->bytes.view(), is_last); });
    if (!done.ok()) done = Error{ErrorCode::kStorage, done.error().message};
  }
  if (!done.ok()) (void)co_await async::run_on(runtime_.remote_pool(), loop, [&] { return file.discard(); });
  co_return done;
}

}  // namespace strom::fs

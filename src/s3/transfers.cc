// Uploads and downloads of whole files, one part at a time, so that memory does not grow with the file.
#include "base/crc32c.h"
#include "fs/uri.h"
#include "s3/s3_file_system.h"

namespace strom::s3 {

using async::Task;

namespace {

constexpr uint64_t kMaxParts = 10'000;

Task<Status> send_parts(Objects& objects, MultipartUpload& upload, uint64_t size, uint64_t part_bytes,
                        const fs::NextPart& next) {
  for (uint64_t sent = 0; sent < size; sent += part_bytes) {
    fs::Part part = STROM_CO_TRY(co_await next(std::min(part_bytes, size - sent)));
    STROM_CO_TRY(co_await objects.upload_part(upload, std::move(part.bytes), part.crc32c));
  }
  co_return co_await objects.complete_upload(upload);
}

Task<Status> put_parts(Objects objects, Location object, uint64_t size, uint64_t part_bytes,
                       fs::NextPart next) {
  if (size <= part_bytes) {
    fs::Part part = STROM_CO_TRY(co_await next(size));
    co_return co_await objects.put(object, std::move(part.bytes), part.crc32c);
  }
  MultipartUpload upload = STROM_CO_TRY(co_await objects.begin_upload(object));
  const Status uploaded =
      co_await send_parts(objects, upload, size, std::max(part_bytes, size / kMaxParts + 1), next);
  if (!uploaded.ok()) co_await objects.abort_upload(upload);
  co_return uploaded;
}

// One transfer between a local file and an object. Disk calls are awaited to their end, so they may use
// `this`.
class Transfer {
 public:
  Transfer(async::Runtime& runtime, async::EventLoop& loop, Objects objects, Location object,
           std::string path)
      : runtime_(runtime),
        loop_(loop),
        objects_(objects),
        object_(std::move(object)),
        path_(std::move(path)) {}

  Task<Result<fs::Content>> upload(uint64_t part_bytes) {
    const uint64_t size = STROM_CO_TRY(co_await on_disk([this] { return open_source(); }));
    const fs::NextPart next = [this](uint64_t length) {
      return on_disk([this, length] { return read_part(length); });
    };
    STROM_CO_TRY(co_await put_parts(objects_, object_, size, part_bytes, next));
    co_return content_;
  }

  Task<Result<fs::Content>> download(uint64_t part_bytes) {
    Status done = co_await download_parts(part_bytes);
    if (done.ok()) done = co_await on_disk([this] { return publish(); });
    if (done.ok()) co_return content_;
    (void)co_await on_disk([this] {
      file_.reset();
      return runtime_.disk().remove(temporary());
    });
    co_return done.error();
  }

 private:
  template <class F, class R = std::invoke_result_t<F>>
  Task<R> on_disk(F work) {
    R result = co_await async::run_on(runtime_.remote_pool(), loop_, std::move(work));
    if (!result.ok()) co_return Error{ErrorCode::kStorage, result.error().message};
    co_return result;
  }

  Result<uint64_t> open_source() {
    file_ = STROM_TRY(runtime_.disk().open(path_, async::OpenMode::kRead));
    return file_->size();
  }

  Result<fs::Part> read_part(uint64_t length) {
    const SharedBuffer buffer(length);
    if (STROM_TRY(file_->read(content_.size, buffer.bytes())) != length)
      return make_error(ErrorCode::kStorage, "{} was truncated during its upload", path_);
    return fs::Part{Slice(buffer), count(buffer.bytes())};
  }

  Task<Status> download_parts(uint64_t part_bytes) {
    std::string etag;
    while (true) {
      const auto part = STROM_CO_TRY(co_await objects_.get(object_, content_.size, part_bytes, etag));
      if (!part || (content_.size > 0 && part->bytes.empty()))
        co_return make_error(ErrorCode::kStorage, Cause::kNotFound, "failed to read {}: not found",
                             object_.uri());
      STROM_CO_TRY(co_await on_disk([this, bytes = ByteView(part->bytes)] { return write_part(bytes); }));
      if (content_.size >= part->object_size) co_return Status();
      etag = part->etag;
    }
  }

  Status write_part(ByteView bytes) {
    if (file_ == nullptr) {
      STROM_TRY(fs::make_directories(runtime_.disk(), async::parent_path(path_)));
      file_ = STROM_TRY(runtime_.disk().open(temporary(), async::OpenMode::kCreate));
      STROM_TRY(file_->truncate(0));
    }
    STROM_TRY(file_->write(content_.size, bytes));
    count(bytes);
    return {};
  }

  Status publish() {
    STROM_TRY(file_->sync());
    file_.reset();
    STROM_TRY(runtime_.disk().rename(temporary(), path_));
    return runtime_.disk().sync_directory(async::parent_path(path_));
  }

  // Returns the checksum of these bytes alone.
  uint32_t count(ByteView bytes) {
    const uint32_t checksum = crc32c(bytes);
    content_.crc32c = joined_crc32c(content_.crc32c, checksum, bytes.size());
    content_.size += bytes.size();
    return checksum;
  }
  std::string temporary() const { return path_ + ".tmp"; }

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  Objects objects_;
  const Location object_;
  const std::string path_;
  std::unique_ptr<async::File> file_;
  fs::Content content_;  // so far
};

}  // namespace

Task<Result<fs::Content>> S3FileSystem::upload(async::EventLoop& loop, fs::Copy copy,
                                               async::Deadline deadline) {
  if (!is_s3_uri(copy.to)) co_return co_await local_.upload(loop, std::move(copy), deadline);
  Location object = STROM_CO_TRY(parse_location(copy.to));
  std::string path = STROM_CO_TRY(fs::local_path(copy.from));
  const fs::Semaphore::Permit permit = co_await transfers_.acquire(loop, deadline);
  if (permit == nullptr) co_return fs::interrupted(copy.to, deadline);
  Transfer transfer(runtime_, loop, objects(loop, deadline), std::move(object), std::move(path));
  co_return co_await transfer.upload(config_.part_bytes);
}

Task<Result<fs::Content>> S3FileSystem::download(async::EventLoop& loop, fs::Copy copy,
                                                 async::Deadline deadline) {
  if (!is_s3_uri(copy.from)) co_return co_await local_.download(loop, std::move(copy), deadline);
  Location object = STROM_CO_TRY(parse_location(copy.from));
  std::string path = STROM_CO_TRY(fs::local_path(copy.to));
  const fs::Semaphore::Permit permit = co_await transfers_.acquire(loop, deadline);
  if (permit == nullptr) co_return fs::interrupted(copy.from, deadline);
  Transfer transfer(runtime_, loop, objects(loop, deadline), std::move(object), std::move(path));
  co_return co_await transfer.download(config_.part_bytes);
}

Task<Status> S3FileSystem::write_parts(async::EventLoop& loop, std::string path, uint64_t size,
                                       fs::NextPart next, async::Deadline deadline) {
  if (!is_s3_uri(path)) co_return co_await local_.write_parts(loop, std::move(path), size, std::move(next));
  Location object = STROM_CO_TRY(parse_location(path));
  co_return co_await put_parts(objects(loop, deadline), std::move(object), size, config_.part_bytes,
                               std::move(next));
}

}  // namespace strom::s3

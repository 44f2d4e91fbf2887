// Objects as the source and the sink of fs::copy_parts().
#include "fs/local_parts.h"
#include "fs/uri.h"
#include "s3/s3_file_system.h"

namespace strom::s3 {

using async::Deadline;
using async::Task;

namespace {

constexpr uint64_t kMaxParts = 10'000;

class ObjectSink final : public fs::PartSink {
 public:
  ObjectSink(Objects objects, Location object, uint64_t part_bytes)
      : objects_(objects), object_(std::move(object)), part_bytes_(part_bytes) {}

  uint64_t part_bytes(uint64_t size) const override { return std::max(part_bytes_, size / kMaxParts + 1); }

  Task<Status> put_whole(fs::Part content, Deadline deadline) override {
    Objects store = objects_.in_background(deadline);
    co_return co_await store.put(object_, std::move(content.bytes), content.crc32c);
  }

  Task<Status> begin(Deadline deadline) override {
    Objects store = objects_.in_background(deadline);
    upload_ = STROM_CO_TRY(co_await store.begin_upload(object_));
    co_return Status();
  }

  Task<Status> put(fs::PartPosition position, fs::Part part, Deadline deadline) override {
    Objects store = objects_.in_background(deadline);
    co_return co_await store.upload_part(upload_, position.index + 1, std::move(part.bytes), part.crc32c);
  }

  Task<Status> complete(Deadline deadline) override {
    Objects store = objects_.in_background(deadline);
    co_return co_await store.complete_upload(upload_);
  }

  Task<void> abort() override {
    if (!upload_.id.empty()) co_await objects_.abort_upload(upload_);
  }

 private:
  Objects objects_;
  const Location object_;
  const uint64_t part_bytes_;
  MultipartUpload upload_;
};

// All parts come from the version of the object that the first one has.
class ObjectSource {
 public:
  ObjectSource(fs::BulkIo io, Objects objects, Location object)
      : io_(io), objects_(objects), object_(std::move(object)) {}

  // Reads the first part, whose response has the object's size. The result refers to `this`.
  Task<Result<fs::PartSource>> open(uint64_t part_bytes, Deadline deadline) {
    SharedBuffer into =
        STROM_CO_TRY(co_await fs::bulk_buffer(io_.loop, io_.budget, object_.uri(), part_bytes, deadline));
    fs::Part first = STROM_CO_TRY(co_await read(0, std::move(into), deadline));
    co_return fs::PartSource{.name = object_.uri(),
                             .size = size_,
                             .read = std::bind_front(&ObjectSource::read, this),
                             .first = std::move(first)};
  }

 private:
  Task<Result<fs::Part>> read(uint64_t offset, SharedBuffer into, Deadline deadline) {
    Objects store = objects_.in_background(deadline);
    const auto part = STROM_CO_TRY(co_await store.get_into(object_, offset, into, etag_));
    if (!part || (offset > 0 && part->size == 0))
      co_return make_error(ErrorCode::kStorage, Cause::kNotFound, "failed to read {}: not found",
                           object_.uri());
    if (offset == 0) {
      size_ = part->object_size;
      etag_ = part->etag;
    } else if (part->object_size != size_) {
      co_return make_error(ErrorCode::kStorage, "failed to read {}: it was replaced meanwhile",
                           object_.uri());
    }
    co_return co_await fs::checksum_part(io_, object_.uri(), Slice(into).sub(0, part->size), deadline);
  }

  const fs::BulkIo io_;
  const Objects objects_;
  const Location object_;
  uint64_t size_ = 0;
  std::string etag_;
};

}  // namespace

Task<Result<fs::Content>> S3FileSystem::upload(async::EventLoop& loop, fs::Copy copy, Deadline deadline) {
  if (!is_s3_uri(copy.to)) co_return co_await local_.upload(loop, std::move(copy), deadline);
  const auto sink = STROM_CO_TRY(open_sink(loop, copy.to));
  std::string path = STROM_CO_TRY(fs::local_path(copy.from));
  const fs::Semaphore::Permit permit = co_await uploads_.acquire(loop, deadline);
  if (permit == nullptr) co_return fs::interrupted(copy.to, deadline);
  const fs::BulkIo io{runtime_, loop, *budget()};
  fs::PartSource source = STROM_CO_TRY(co_await fs::open_local_source(io, std::move(path), deadline));
  co_return co_await fs::copy_parts(loop, io.budget, std::move(source), *sink, deadline);
}

Task<Result<fs::Content>> S3FileSystem::download(async::EventLoop& loop, fs::Copy copy, Deadline deadline) {
  if (!is_s3_uri(copy.from)) co_return co_await local_.download(loop, std::move(copy), deadline);
  Location location = STROM_CO_TRY(parse_location(copy.from));
  std::string path = STROM_CO_TRY(fs::local_path(copy.to));
  const fs::Semaphore::Permit permit = co_await downloads_.acquire(loop, deadline);
  if (permit == nullptr) co_return fs::interrupted(copy.from, deadline);
  const fs::BulkIo io{runtime_, loop, *budget()};
  ObjectSource object(io, objects(loop, deadline), std::move(location));
  fs::PartSource source = STROM_CO_TRY(co_await object.open(config_.part_bytes, deadline));
  const auto sink = fs::make_local_sink(io, std::move(path), config_.part_bytes);
  co_return co_await fs::copy_parts(loop, io.budget, std::move(source), *sink, deadline);
}

Result<std::unique_ptr<fs::PartSink>> S3FileSystem::open_sink(async::EventLoop& loop,
                                                              const std::string& path) {
  if (!is_s3_uri(path)) return local_.open_sink(loop, path);
  Location object = STROM_TRY(parse_location(path));
  return std::unique_ptr<fs::PartSink>(
      std::make_unique<ObjectSink>(objects(loop, {}), std::move(object), config_.part_bytes));
}

Task<Result<Slice>> S3FileSystem::read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                            SharedBuffer into, Deadline deadline) {
  if (!is_s3_uri(path))
    co_return co_await local_.read_into(loop, std::move(path), offset, std::move(into), deadline);
  if (into.size() == 0)
    co_return co_await FileSystem::read_into(loop, std::move(path), offset, std::move(into), deadline);
  Location object = STROM_CO_TRY(parse_location(path));
  Objects store = objects(loop, deadline).in_background(deadline);
  const auto part = STROM_CO_TRY(co_await store.get_into(std::move(object), offset, into, ""));
  if (!part)
    co_return make_error(ErrorCode::kStorage, Cause::kNotFound, "failed to read {}: not found", path);
  co_return Slice(into).sub(0, part->size);
}

}  // namespace strom::s3

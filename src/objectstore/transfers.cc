// Objects as the source and the sink of fs::copy_parts().
#include "fs/local_parts.h"
#include "fs/uri.h"
#include "objectstore/s3_file_system.h"

namespace strom::objectstore {

using async::Deadline;
using async::Task;

namespace {

constexpr async::Duration kAbortTime = std::chrono::seconds(2);

class ObjectSink final : public fs::PartSink {
 public:
  ObjectSink(Objects objects, Location object)
      : objects_(objects),
        object_(std::move(object)),
        upload_(objects.context().protocol.upload(object_, objects.loop())) {}

  uint64_t part_bytes(uint64_t size) const override { return objects_.context().protocol.part_bytes(size); }

  Task<Status> put_whole(fs::Part content, Deadline deadline) override {
    Objects store = objects_.in_background(deadline);
    co_return co_await store.put(object_, std::move(content.bytes), content.crc32c);
  }

  Task<Status> begin(Deadline deadline) override { return upload_->begin(objects_.in_background(deadline)); }

  Task<Status> put(fs::PartPosition position, fs::Part part, Deadline deadline) override {
    return upload_->put(objects_.in_background(deadline), position.index, std::move(part.bytes), part.crc32c);
  }

  Task<Status> complete(Deadline deadline) override {
    return upload_->complete(objects_.in_background(deadline));
  }

  Task<void> abort() override {
    return upload_->abort(objects_.until(Deadline::after(objects_.loop(), kAbortTime)));
  }

 private:
  const Objects objects_;
  const Location object_;
  const std::unique_ptr<PartUpload> upload_;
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
    if (!part)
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
  if (!is_object_uri(copy.to)) co_return co_await local_.upload(loop, std::move(copy), deadline);
  const auto sink = STROM_CO_TRY(open_sink(loop, copy.to));
  std::string path = STROM_CO_TRY(fs::local_path(copy.from));
  const fs::Semaphore::Permit permit = co_await uploads_.acquire(loop, deadline);
  if (permit == nullptr) co_return fs::interrupted(copy.to, deadline);
  const fs::BulkIo io{runtime_, loop, *budget()};
  fs::PartSource source = STROM_CO_TRY(co_await fs::open_local_source(io, std::move(path), deadline));
  co_return co_await fs::copy_parts(loop, io.budget, std::move(source), *sink, deadline);
}

Task<Result<fs::Content>> S3FileSystem::download(async::EventLoop& loop, fs::Copy copy, Deadline deadline) {
  if (!is_object_uri(copy.from)) co_return co_await local_.download(loop, std::move(copy), deadline);
  const auto [store, location] = STROM_CO_TRY(locate(copy.from));
  std::string path = STROM_CO_TRY(fs::local_path(copy.to));
  const fs::Semaphore::Permit permit = co_await downloads_.acquire(loop, deadline);
  if (permit == nullptr) co_return fs::interrupted(copy.from, deadline);
  const fs::BulkIo io{runtime_, loop, *budget()};
  ObjectSource object(io, store.objects(loop, deadline), location);
  fs::PartSource source = STROM_CO_TRY(co_await object.open(store.config.part_bytes, deadline));
  const auto sink = fs::make_local_sink(io, std::move(path), store.config.part_bytes);
  co_return co_await fs::copy_parts(loop, io.budget, std::move(source), *sink, deadline);
}

Result<std::unique_ptr<fs::PartSink>> S3FileSystem::open_sink(async::EventLoop& loop,
                                                              const std::string& path) {
  if (!is_object_uri(path)) return local_.open_sink(loop, path);
  const auto [store, object] = STROM_TRY(locate(path));
  return std::unique_ptr<fs::PartSink>(std::make_unique<ObjectSink>(store.objects(loop, {}), object));
}

Task<Result<Slice>> S3FileSystem::read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                            SharedBuffer into, Deadline deadline) {
  if (!is_object_uri(path))
    co_return co_await local_.read_into(loop, std::move(path), offset, std::move(into), deadline);
  if (into.size() == 0)
    co_return co_await FileSystem::read_into(loop, std::move(path), offset, std::move(into), deadline);
  const auto [store, object] = STROM_CO_TRY(locate(path));
  Objects objects = store.objects(loop, deadline).in_background(deadline);
  const auto part = STROM_CO_TRY(co_await objects.get_into(object, offset, into, ""));
  if (!part)
    co_return make_error(ErrorCode::kStorage, Cause::kNotFound, "failed to read {}: not found", path);
  co_return Slice(into).sub(0, part->size);
}

}  // namespace strom::objectstore

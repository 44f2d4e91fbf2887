// Objects: the operations of the S3 API that Strom uses. Errors are those of fs::FileSystem and name the
// object. One per file system call, on its loop.
#pragma once

#include "s3/identity.h"
#include "s3/responses.h"

namespace strom::s3 {

// A part of an object.
struct ObjectPart {
  Buffer bytes;              // empty after get_into()
  uint64_t size = 0;         // of the part
  uint64_t object_size = 0;  // at most the requested offset if that is past the end
  std::string etag;
};

struct MultipartUpload {
  Location object;
  std::string writer;
  std::string id;
  std::map<size_t, std::string> parts;  // the <Part> elements so far, by their numbers
};

// See Request::may_hedge.
enum class Hedging : uint8_t { kOff, kOn };

class Objects {
 public:
  // All outlive it.
  struct Context {
    async::Runtime& runtime;
    const Config& config;
    Client& client;
    Identity& identity;
  };
  Objects(Context context, async::EventLoop& loop, async::Deadline deadline)
      : context_(context), loop_(loop), deadline_(deadline) {}
  // A copy with another deadline.
  Objects until(async::Deadline deadline) const;
  // The same, whose requests are in the background (Request::background).
  Objects in_background(async::Deadline deadline) const;

  // `crc32c` is that of `body`; the store verifies it.
  async::Task<Status> put(Location object, Slice body, uint32_t crc32c, Hedging hedging = Hedging::kOff);
  async::Task<Result<bool>> put_if_absent(Location object, Slice body, uint32_t crc32c);
  // 1 to Config::part_bytes bytes at `offset`. Nothing if there is no such object; an error if `etag` is set
  // and the object has another.
  async::Task<Result<std::optional<ObjectPart>>> get(Location object, uint64_t offset, uint64_t length,
                                                     std::string etag, Hedging hedging = Hedging::kOff);
  // The same for the size of `into`, which may be larger. Nothing writes to it once the call has returned.
  async::Task<Result<std::optional<ObjectPart>>> get_into(Location object, uint64_t offset, SharedBuffer into,
                                                          std::string etag);
  async::Task<Status> remove(Location object);
  // One page of the keys below `directory`, after the page that returned `token`. Unless `recursive`, deeper
  // keys are grouped into prefixes. The first page starts after the relative key `after`, if that is set.
  async::Task<Result<Listing>> list(Location directory, bool recursive, std::string token,
                                    std::string after = {});

  async::Task<Result<MultipartUpload>> begin_upload(Location object);
  // Parts are numbered from 1, and may be sent concurrently.
  async::Task<Status> upload_part(MultipartUpload& upload, size_t number, Slice body, uint32_t crc32c);
  async::Task<Status> complete_upload(const MultipartUpload& upload);
  // Best effort, also after the deadline.
  async::Task<void> abort_upload(const MultipartUpload& upload);

 private:
  struct Call {
    std::string_view verb;  // for errors
    std::string method;
    std::string query;
    Headers headers;
    Slice body;
    bool on_bucket = false;
    Hedging hedging = Hedging::kOff;
    bool is_cleanup = false;
    SharedBuffer into = {};
  };
  async::Task<Result<std::optional<ObjectPart>>> get_range(Location object, uint64_t offset, uint64_t length,
                                                           std::string etag, Call call);
  async::Task<Result<Response>> send(const Location& object, Call call);
  // Whether the object is the one that carried this writer ID: resolves a request whose response was lost.
  async::Task<Result<bool>> is_written_by(const Location& object, std::string writer);
  std::string new_writer_id() const;

  const Context context_;
  async::EventLoop& loop_;
  async::Deadline deadline_;
  bool background_ = false;
};

// The value of an x-amz-checksum-crc32c header.
std::string checksum_header(uint32_t crc32c);

}  // namespace strom::s3

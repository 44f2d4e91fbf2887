// Objects: the operations on objects that Strom uses, in the protocol of any store. Errors are those of
// fs::FileSystem and name the object. One per file system call, on its loop.
#pragma once

#include "objectstore/identity.h"
#include "objectstore/protocol.h"

namespace strom::objectstore {

class Probes;

// A part of an object.
struct ObjectPart {
  Buffer bytes;              // empty after get_into()
  uint64_t size = 0;         // of the part
  uint64_t object_size = 0;  // at most the requested offset if that is past the end
  std::string etag;          // or what else names the object's version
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
    const Protocol& protocol;
    Probes& probes;
  };
  Objects(Context context, async::EventLoop& loop, async::Deadline deadline)
      : context_(context), loop_(loop), deadline_(deadline) {}
  // A copy with another deadline.
  Objects until(async::Deadline deadline) const;
  // The same, whose requests are in the background (Request::background).
  Objects in_background(async::Deadline deadline) const;
  Objects in_foreground() const { return {context_, loop_, deadline_}; }

  const Context& context() const { return context_; }
  async::EventLoop& loop() const { return loop_; }
  async::Deadline deadline() const { return deadline_; }

  // `crc32c` is that of `body`. The store gets a checksum that it verifies, if it has one.
  async::Task<Status> put(Location object, Slice body, uint32_t crc32c, Hedging hedging = Hedging::kOff);
  // Trusts the store to honour the condition; see Probes.
  async::Task<Result<bool>> put_if_absent(Location object, Slice body, uint32_t crc32c);
  // 1 to Config::part_bytes bytes at `offset`. Nothing if there is no such object; an error if `etag` is set
  // and the object has another.
  async::Task<Result<std::optional<ObjectPart>>> get(Location object, uint64_t offset, uint64_t length,
                                                     std::string etag, Hedging hedging = Hedging::kOff);
  // The same for the size of `into`, which may be larger. Nothing writes to it once the call has returned.
  async::Task<Result<std::optional<ObjectPart>>> get_into(Location object, uint64_t offset, SharedBuffer into,
                                                          std::string etag);
  async::Task<Status> remove(Location object);
  // Removes a directory that is an object of its own, unless it still has files.
  async::Task<Status> remove_directory(Location directory);
  // One page of the keys below `directory`, after the page that returned `token`. Unless `recursive`, deeper
  // keys are grouped into prefixes. The first page may start after the relative key `after`, if that is set.
  async::Task<Result<Listing>> list(Location directory, bool recursive, std::string token,
                                    std::string after = {});

  // The rest is for the implementations of PartUpload, and for Probes. `verb` is for errors.
  async::Task<Result<Response>> send(std::string_view verb, const Location& object, Request request);
  Error rejected(std::string_view verb, const Location& object, const Response& response) const;
  // The checksum to send to that bucket.
  async::Task<Result<Checksum>> checksum_for(std::string_view verb, const Location& object);
  // A large one is computed off the loop.
  async::Task<Payload> payload(Checksum checksum, Slice bytes, uint32_t crc32c);
  // Whether the object is the one that carried this writer ID: resolves a request whose response was lost.
  async::Task<Result<bool>> is_written_by(const Location& object, std::string writer);
  std::string new_writer_id() const;

 private:
  async::Task<Result<std::optional<ObjectPart>>> get_range(Location object, uint64_t offset, uint64_t length,
                                                           std::string etag, Request request);
  // STORE-1: whether the response says that the object is absent from a bucket that exists.
  async::Task<Result<bool>> is_missing(std::string_view verb, const Location& object,
                                       const Response& response);

  const Context context_;
  async::EventLoop& loop_;
  async::Deadline deadline_;
  bool background_ = false;
};

}  // namespace strom::objectstore

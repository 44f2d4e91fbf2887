// Protocol: the requests of one kind of object store, and the meaning of its responses. Objects sends them.
// Any thread.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "async/runtime.h"
#include "objectstore/config.h"
#include "objectstore/digests.h"
#include "objectstore/responses.h"

namespace strom::objectstore {

class Objects;

// The bytes of an object or part, with the checksum that the store is to verify.
struct Payload {
  Slice bytes;
  Checksum checksum = Checksum::kCrc32c;
  std::string digest;  // the header's value
};

struct ListQuery {
  bool recursive = false;  // Otherwise deeper keys are grouped into prefixes.
  std::string token = {};  // of the previous page
  std::string after = {};  // a key before which the first page may start; a store may ignore it
  bool own_key =
      false;  // With kObjectOrBucket, this lists the first key that starts with that of the location.
};

// The upload of one object in parts, which becomes visible when it is completed. Each call gets the Objects
// to send with.
class PartUpload {
 public:
  virtual ~PartUpload() = default;
  virtual async::Task<Status> begin(Objects objects) = 0;
  // Parts are numbered from 0, and may be sent concurrently. All but the last have the same size.
  virtual async::Task<Status> put(Objects objects, size_t index, Slice bytes, uint32_t crc32c) = 0;
  virtual async::Task<Status> complete(Objects objects) = 0;
  // Best effort.
  virtual async::Task<void> abort(Objects objects) = 0;
};

// What a response says about an object that was not found.
enum class Absence : uint8_t { kNone, kObject, kBucket, kObjectOrBucket };

class Protocol {
 public:
  virtual ~Protocol() = default;

  // Those that the store may verify, the cheapest first. The last is the safest guess.
  virtual std::span<const Checksum> checksums() const = 0;
  // For messages, such as "If-None-Match".
  virtual std::string_view condition() const = 0;
  // Whether a directory may be an object, which outlives its files.
  virtual bool has_directories() const { return false; }
  // The size of the parts of a file of `size` bytes.
  virtual uint64_t part_bytes(uint64_t size) const = 0;

  // With a `writer`, the object is created only if it is absent, and carries that ID.
  virtual Request put(const Location& object, Payload payload, const std::string& writer) const = 0;
  // With a `version`, the store returns status 412 if the object has another.
  virtual Request get(const Location& object, const std::string& version) const = 0;
  virtual Request inspect(const Location& object) const = 0;
  virtual Request remove(const Location& object) const = 0;
  virtual Request list(const Location& directory, const ListQuery& query) const = 0;
  virtual std::unique_ptr<PartUpload> upload(Location object, async::EventLoop& loop) const = 0;
  // Adds the login to a request for that bucket.
  virtual Status authorize(Request& request, const Location& bucket, Credentials credentials) const = 0;

  virtual Absence absence(const Response& response) const = 0;
  // Whether a conditional put() has found the object.
  virtual bool is_conflict(const Response& response) const = 0;
  virtual std::string version_of(const Response& response) const { return response.header("etag"); }
  // Of the response to inspect().
  virtual std::string writer_of(const Response& response) const = 0;
  virtual Result<Listing> listing_of(const Response& response) const = 0;
};

// S3 and Azure allow at least this many parts.
inline constexpr uint64_t kMaxParts = 10'000;

// `runtime` and `config` outlive the result. The first is for S3, OSS, COS and OBS.
std::unique_ptr<Protocol> make_s3_protocol(const Config& config);
std::unique_ptr<Protocol> make_azure_protocol(async::Runtime& runtime, const Config& config);
std::unique_ptr<Protocol> make_gcs_protocol(async::Runtime& runtime, const Config& config);

// The listings of Azure and GCS. Pure.
Result<Listing> parse_blob_listing(std::string_view xml);
Result<Listing> parse_gcs_listing(std::string_view text);

}  // namespace strom::objectstore

// The JSON API of Google Cloud Storage. Its S3 endpoint would ignore the condition of a create.
#include <algorithm>
#include <array>

#include "async/wait_list.h"
#include "base/crc32c.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "json/object.h"
#include "objectstore/objects.h"

namespace strom::objectstore {

using async::Task;

namespace {

constexpr const char* kGcsWriterKey = "strom-writer";
constexpr const char* kJsonType = "application/json; charset=UTF-8";
constexpr std::array kGcsChecksums = {Checksum::kCrc32c};
constexpr int kResumeIncomplete = 308;

Request gcs_request(const Config& config, std::string method, std::string target) {
  return {.endpoint = config.endpoint, .method = std::move(method), .target = std::move(target)};
}

std::string object_target(const Location& object) {
  return fmt::format("/storage/v1/b/{}/o/{}", object.bucket, percent_encode(object.key));
}

std::string upload_target(const Location& object, std::string_view type) {
  return fmt::format("/upload/storage/v1/b/{}/o?uploadType={}&name={}", object.bucket, type,
                     percent_encode(object.key));
}

json::Sorted resource_of(const Location& object, const std::string& writer) {
  json::Sorted resource{{"name", object.key}};
  if (!writer.empty()) resource["metadata"][kGcsWriterKey] = writer;
  return resource;
}

// A session takes its chunks in order, and the last one creates the object. So put() waits for its turn, and
// leaves a short part, which can only be the last, to complete().
class ResumableUpload final : public PartUpload {
 public:
  ResumableUpload(const Config& config, Location object, async::EventLoop& loop)
      : config_(config), object_(std::move(object)), turns_(loop) {}

  Task<Status> begin(Objects objects) override {
    writer_ = objects.new_writer_id();
    Request request = gcs_request(config_, "POST", upload_target(object_, "resumable"));
    request.headers["content-type"] = kJsonType;
    request.body = Slice::own(json::print(resource_of(object_, writer_)));
    const Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    // The session's host is ignored, because the token may go only to the configured one.
    const std::string url = response.header("location");
    const size_t path = url.find("/upload/");
    if (!response.succeeded() || path == std::string::npos || !is_token_text(url))
      co_return objects.rejected("upload", object_, response);
    session_ = url.substr(path);
    co_return Status();
  }

  Task<Status> put(Objects objects, size_t index, Slice bytes, uint32_t crc32c) override {
    while (next_ != index) {
      if (co_await turns_.wait(objects.deadline()) != async::WaitResult::kReady)
        co_return fs::interrupted(object_.uri(), objects.deadline());
    }
    crc32c_ = joined_crc32c(crc32c_, crc32c, bytes.size());
    if (bytes.size() < config_.part_bytes) {
      last_ = std::move(bytes);
    } else if (const Response response = STROM_CO_TRY(co_await send_chunk(objects, std::move(bytes), false));
               response.status != kResumeIncomplete) {
      co_return objects.rejected("upload", object_, response);
    }
    ++next_;
    turns_.notify_all();
    co_return Status();
  }

  Task<Status> complete(Objects objects) override {
    Response response = STROM_CO_TRY(co_await send_chunk(objects, std::exchange(last_, {}), true));
    if (!response.succeeded()) {
      // An earlier attempt may have completed it.
      Error error = objects.rejected("upload", object_, response);
      const Protocol& protocol = objects.context().protocol;
      response = STROM_CO_TRY(co_await objects.send("inspect", object_, protocol.inspect(object_)));
      if (!response.succeeded() || protocol.writer_of(response) != writer_) co_return error;
    }
    session_.clear();
    const std::string stored = json::text_member(json::parse_or_null(as_text(response.body)), "crc32c");
    if (stored == checksum_header(crc32c_)) co_return Status();
    (void)co_await objects.remove(object_);
    co_return make_error(ErrorCode::kStorage, "failed to upload {}: the store has received other bytes",
                         object_.uri());
  }

  Task<void> abort(Objects objects) override {
    last_ = {};
    if (session_.empty()) co_return;
    Request request = gcs_request(config_, "DELETE", session_);
    request.headers["content-length"] = "0";  // The API demands it for this DELETE.
    request.is_cleanup = true;
    (void)co_await objects.send("abort", object_, std::move(request));
  }

 private:
  // Sends the bytes at `persisted_`, and again whatever the store has not kept of them.
  Task<Result<Response>> send_chunk(Objects& objects, Slice bytes, bool is_last) {
    const uint64_t end = persisted_ + bytes.size();
    while (true) {
      Request request = gcs_request(config_, "PUT", session_);
      request.body = bytes.sub(bytes.size() - (end - persisted_), end - persisted_);
      request.headers["content-range"] =
          fmt::format("bytes {}/{}", persisted_ == end ? "*" : fmt::format("{}-{}", persisted_, end - 1),
                      is_last ? std::to_string(end) : "*");
      if (is_last) request.headers["x-goog-hash"] = "crc32c=" + checksum_header(crc32c_);
      Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
      if (response.status != kResumeIncomplete) co_return response;
      const std::string range = response.header("range");
      const auto last = parse_integer<uint64_t>(std::string_view(range).substr(range.find('-') + 1));
      if (!last || *last < persisted_ || *last >= end) {
        co_return make_error(ErrorCode::kRequestTimeOut,
                             "failed to upload {}: the store has not kept byte {}", object_.uri(),
                             persisted_);
      }
      persisted_ = *last + 1;
      if (persisted_ == end && !is_last) co_return response;
    }
  }

  const Config& config_;
  const Location object_;
  async::WaitList turns_;
  std::string writer_;
  std::string session_;  // its path and query
  size_t next_ = 0;
  uint64_t persisted_ = 0;
  uint32_t crc32c_ = 0;  // of the parts before `next_`
  Slice last_;
};

class GcsProtocol final : public Protocol {
 public:
  GcsProtocol(async::Runtime& runtime, const Config& config) : runtime_(runtime), config_(config) {}

  std::span<const Checksum> checksums() const override { return kGcsChecksums; }
  std::string_view condition() const override { return "ifGenerationMatch"; }
  // Chunks are multiples of 256 KiB, and their number has no limit.
  uint64_t part_bytes(uint64_t /*size*/) const override { return config_.part_bytes; }

  Request put(const Location& object, Payload payload, const std::string& writer) const override {
    Request request = gcs_request(config_, "POST", upload_target(object, "multipart"));
    if (!writer.empty()) request.target += "&ifGenerationMatch=0";
    json::Sorted resource = resource_of(object, writer);
    resource["crc32c"] = payload.digest;
    const std::string boundary = fmt::format("strom{:016x}{:016x}", runtime_.random(), runtime_.random());
    request.headers["content-type"] = "multipart/related; boundary=" + boundary;
    request.body_prefix = fmt::format(
        "--{0}\r\nContent-Type: {1}\r\n\r\n{2}\r\n--{0}\r\nContent-Type: application/octet-stream\r\n\r\n",
        boundary, kJsonType, json::print(resource));
    request.body = std::move(payload.bytes);
    request.body_suffix = fmt::format("\r\n--{}--\r\n", boundary);
    return request;
  }

  Request get(const Location& object, const std::string& version) const override {
    return gcs_request(config_, "GET",
                       fmt::format("/download{}?alt=media{}{}", object_target(object),
                                   version.empty() ? "" : "&ifGenerationMatch=", percent_encode(version)));
  }

  Request inspect(const Location& object) const override {
    return gcs_request(config_, "GET", object_target(object));
  }
  Request remove(const Location& object) const override {
    return gcs_request(config_, "DELETE", object_target(object));
  }

  Request list(const Location& directory, const ListQuery& query) const override {
    std::string target = fmt::format("/storage/v1/b/{}/o?prefix={}", directory.bucket,
                                     percent_encode(query.own_key ? directory.key : directory.prefix()));
    if (!query.recursive) target += "&delimiter=%2F";
    if (!query.token.empty()) target += "&pageToken=" + percent_encode(query.token);
    if (!query.after.empty()) target += "&startOffset=" + percent_encode(query.after);
    if (query.own_key) target += "&maxResults=1";
    if (!query.own_key && config_.page_files > 0) target += fmt::format("&maxResults={}", config_.page_files);
    return gcs_request(config_, "GET", std::move(target));
  }

  std::unique_ptr<PartUpload> upload(Location object, async::EventLoop& loop) const override {
    return std::make_unique<ResumableUpload>(config_, std::move(object), loop);
  }

  Status authorize(Request& request, const Location& /*bucket*/, Credentials credentials) const override {
    if (!credentials.session_token.empty())
      request.headers["authorization"] = "Bearer " + credentials.session_token;
    return {};
  }

  Absence absence(const Response& response) const override {
    return response.status == 404 ? Absence::kObjectOrBucket : Absence::kNone;
  }
  bool is_conflict(const Response& response) const override { return response.status == 412; }
  std::string version_of(const Response& response) const override {
    return response.header("x-goog-generation");
  }

  std::string writer_of(const Response& response) const override {
    const json::Sorted resource = json::parse_or_null(as_text(response.body));
    return json::text_member(json::member(resource, "metadata"), kGcsWriterKey);
  }

  Result<Listing> listing_of(const Response& response) const override {
    return parse_gcs_listing(as_text(response.body));
  }

 private:
  async::Runtime& runtime_;
  const Config& config_;
};

}  // namespace

Result<Listing> parse_gcs_listing(std::string_view text) {
  Error invalid{ErrorCode::kStorage, "the response is not a valid bucket listing"};
  const json::Sorted page = json::parse_or_null(text);
  if (json::text_member(page, "kind") != "storage#objects") return invalid;
  Status status;
  const json::Object members(page, status);
  Listing listing{.prefixes = members.texts("prefixes"),
                  .next_token = members.optional_text("nextPageToken").value_or("")};
  for (const json::Object& item : members.objects("items")) {
    // Numbers of 64 bits are strings.
    const auto size = parse_integer<uint64_t>(item.optional_text("size").value_or("0"));
    const auto modified = parse_timestamp(item.text("updated"));
    if (!size || !modified) return invalid;
    const std::string generation = item.optional_text("generation").value_or("");
    listing.objects.push_back({.key = item.nonempty_text("name"),
                               .size = *size,
                               .modified_ms = *modified,
                               .etag_hash = generation.empty() ? 0 : std::hash<std::string>()(generation)});
  }
  if (!status.ok()) return invalid;
  return listing;
}

std::unique_ptr<Protocol> make_gcs_protocol(async::Runtime& runtime, const Config& config) {
  return std::make_unique<GcsProtocol>(runtime, config);
}

}  // namespace strom::objectstore

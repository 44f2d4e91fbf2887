#include "s3/objects.h"

#include <algorithm>

#include "base/strings.h"

namespace strom::s3 {

using async::Task;

namespace {

constexpr std::string_view kBase64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
constexpr const char* kChecksumHeader = "x-amz-checksum-crc32c";
constexpr const char* kWriterHeader = "x-amz-meta-strom-writer";
constexpr async::Duration kAbortTime = std::chrono::seconds(2);

Error failed(std::string_view verb, const Location& object, const Error& reason) {
  return in_context(reason, "failed to {} {}", verb, object.uri());
}

Error rejected(std::string_view verb, const Location& object, const Response& response) {
  return failed(verb, object, {ErrorCode::kStorage, describe_failure(response), cause_of(response)});
}

// A missing bucket, or a server that is no object store, also returns 404.
bool is_missing(const Response& response) {
  return response.status == 404 && error_code_of(response) == "NoSuchKey";
}

Result<ObjectPart> part_of(Response response, uint64_t offset, uint64_t length) {
  const uint64_t size = response.body.size() + response.bytes_in_place;
  ObjectPart part{.bytes = std::move(response.body), .size = size, .etag = response.header("etag")};
  // Some stores ignore a range that covers the whole object.
  if (response.status == 200 && !part.etag.empty() && offset == 0 && size <= length) {
    part.object_size = size;
    return part;
  }
  const auto range = parse_content_range(response.header("content-range"));
  if (!range || range->first != offset || size != std::min(length, range->size - offset)) {
    return make_error(ErrorCode::kStorage, "the response does not hold the {} bytes requested at offset {}",
                      length, offset);
  }
  part.object_size = range->size;
  return part;
}

}  // namespace

std::string checksum_header(uint32_t crc32c) {
  const uint64_t bits = uint64_t{crc32c} << 4;  // padded to six digits
  std::string text;
  for (int shift = 30; shift >= 0; shift -= 6) text += kBase64[(bits >> shift) & 63];
  return text + "==";
}

Objects Objects::until(async::Deadline deadline) const {
  Objects copy = *this;
  copy.deadline_ = deadline;
  return copy;
}

Objects Objects::in_background(async::Deadline deadline) const {
  Objects copy = until(deadline);
  copy.background_ = true;
  return copy;
}

std::string Objects::new_writer_id() const {
  return fmt::format("{:016x}{:016x}", context_.runtime.random(), context_.runtime.random());
}

Task<Result<Response>> Objects::send(const Location& object, Call call) {
  if (!call.on_bucket && object.key.empty())
    co_return failed(call.verb, object, {ErrorCode::kStorage, "it is a bucket, expected an object"});
  auto credentials = co_await context_.identity.server_credentials(loop_, deadline_);
  if (!credentials.ok()) co_return failed(call.verb, object, credentials.error());
  Request request{.endpoint = context_.config.endpoint,
                  .method = std::move(call.method),
                  .target = call.on_bucket ? "/" : "/" + encode_path(object.key),
                  .headers = std::move(call.headers),
                  .body = std::move(call.body),
                  .credentials = *std::move(credentials),
                  .may_hedge = call.hedging == Hedging::kOn,
                  .background = background_,
                  .is_cleanup = call.is_cleanup,
                  .into = std::move(call.into)};
  // A wildcard certificate does not cover a bucket name with dots.
  if (context_.config.path_style || object.bucket.contains('.')) {
    request.target = "/" + object.bucket + request.target;
  } else {
    request.endpoint.host = object.bucket + "." + request.endpoint.host;
  }
  if (!call.query.empty()) request.target += "?" + call.query;
  auto response = co_await context_.client.send(loop_, std::move(request), deadline_);
  if (!response.ok()) co_return failed(call.verb, object, response.error());
  co_return response;
}

Task<Status> Objects::put(Location object, Slice body, uint32_t crc32c, Hedging hedging) {
  Call call{.verb = "write",
            .method = "PUT",
            .headers = {{kChecksumHeader, checksum_header(crc32c)}},
            .body = std::move(body),
            .hedging = hedging};
  const Response response = STROM_CO_TRY(co_await send(object, std::move(call)));
  if (!response.succeeded()) co_return rejected("write", object, response);
  co_return Status();
}

Task<Result<bool>> Objects::put_if_absent(Location object, Slice body, uint32_t crc32c) {
  const std::string writer = new_writer_id();
  Call call{.verb = "create",
            .method = "PUT",
            .headers = {{kChecksumHeader, checksum_header(crc32c)},
                        {kWriterHeader, writer},
                        {"if-none-match", "*"}},
            .body = std::move(body)};
  const Response response = STROM_CO_TRY(co_await send(object, std::move(call)));
  if (response.status == 412) co_return co_await is_written_by(object, writer);
  if (!response.succeeded()) co_return rejected("create", object, response);
  co_return true;
}

Task<Result<bool>> Objects::is_written_by(const Location& object, std::string writer) {
  const Response response =
      STROM_CO_TRY(co_await send(object, {.verb = "inspect", .method = "HEAD", .hedging = Hedging::kOn}));
  if (!response.succeeded() && response.status != 404) co_return rejected("inspect", object, response);
  co_return response.header(kWriterHeader) == writer;
}

Task<Result<std::optional<ObjectPart>>> Objects::get(Location object, uint64_t offset, uint64_t length,
                                                     std::string etag, Hedging hedging) {
  return get_range(std::move(object), offset, length, std::move(etag), {.hedging = hedging});
}

// It is never hedged, because two attempts would write to the same buffer.
Task<Result<std::optional<ObjectPart>>> Objects::get_into(Location object, uint64_t offset, SharedBuffer into,
                                                          std::string etag) {
  Call call{.into = into};
  auto part = STROM_CO_TRY(
      co_await get_range(std::move(object), offset, into.size(), std::move(etag), std::move(call)));
  if (part) {
    const Buffer body = std::exchange(part->bytes, {});
    std::ranges::copy(body, into.data());
  }
  co_return part;
}

Task<Result<std::optional<ObjectPart>>> Objects::get_range(Location object, uint64_t offset, uint64_t length,
                                                           std::string etag, Call call) {
  // Stores parse the range as signed numbers.
  offset = std::min<uint64_t>(offset, INT64_MAX - length);
  call.verb = "read";
  call.method = "GET";
  call.headers["range"] = fmt::format("bytes={}-{}", offset, offset + length - 1);
  if (!etag.empty()) call.headers["if-match"] = etag;
  Response response = STROM_CO_TRY(co_await send(object, std::move(call)));
  if (is_missing(response)) co_return std::optional<ObjectPart>();
  if (response.status == 416) co_return std::optional(ObjectPart());
  if (response.status == 412)
    co_return failed("read", object, {ErrorCode::kStorage, "it was replaced meanwhile"});
  if (!response.succeeded()) {
    Error error = rejected("read", object, response);
    // A wrong clock or key must not make a snapshot look lost.
    if (!context_.client.verified()) error.code = ErrorCode::kRequestTimeOut;
    co_return error;
  }
  auto part = part_of(std::move(response), offset, length);
  if (!part.ok()) co_return failed("read", object, part.error());
  co_return std::optional(*std::move(part));
}

Task<Status> Objects::remove(Location object) {
  const Response response = STROM_CO_TRY(co_await send(object, {.verb = "delete", .method = "DELETE"}));
  if (!response.succeeded() && !is_missing(response)) co_return rejected("delete", object, response);
  co_return Status();
}

Task<Result<Listing>> Objects::list(Location directory, bool recursive, std::string token,
                                    std::string after) {
  std::string query = "list-type=2&encoding-type=url&prefix=" + percent_encode(directory.prefix());
  if (!recursive) query += "&delimiter=%2F";
  if (!token.empty()) query += "&continuation-token=" + percent_encode(token);
  if (token.empty() && !after.empty()) query += "&start-after=" + percent_encode(directory.prefix() + after);
  const Response response = STROM_CO_TRY(co_await send(
      directory,
      {.verb = "list", .method = "GET", .query = query, .on_bucket = true, .hedging = Hedging::kOn}));
  if (!response.succeeded()) co_return rejected("list", directory, response);
  auto listing = parse_listing(as_text(response.body));
  if (!listing.ok()) co_return failed("list", directory, listing.error());
  const std::string prefix = directory.prefix();
  const auto is_below = [&](const std::string& key) { return key.starts_with(prefix); };
  if (!std::ranges::all_of(listing->objects, is_below, &ListedObject::key) ||
      !std::ranges::all_of(listing->prefixes, is_below) || (!token.empty() && listing->next_token == token)) {
    co_return failed("list", directory,
                     {ErrorCode::kStorage, "the store returned other keys or repeated a page"});
  }
  co_return listing;
}

Task<Result<MultipartUpload>> Objects::begin_upload(Location object) {
  MultipartUpload upload{.object = object, .writer = new_writer_id()};
  Call call{.verb = "upload",
            .method = "POST",
            .query = "uploads=",
            .headers = {{"x-amz-checksum-algorithm", "CRC32C"}, {kWriterHeader, upload.writer}}};
  const Response response = STROM_CO_TRY(co_await send(object, std::move(call)));
  upload.id = xml_text(as_text(response.body), "UploadId");
  if (!response.succeeded() || upload.id.empty()) co_return rejected("upload", object, response);
  co_return upload;
}

Task<Status> Objects::upload_part(MultipartUpload& upload, size_t number, Slice body, uint32_t crc32c) {
  const std::string checksum = checksum_header(crc32c);
  Call call{.verb = "upload",
            .method = "PUT",
            .query = fmt::format("partNumber={}&uploadId={}", number, percent_encode(upload.id)),
            .headers = {{kChecksumHeader, checksum}},
            .body = std::move(body)};
  const Response response = STROM_CO_TRY(co_await send(upload.object, std::move(call)));
  if (!response.succeeded()) co_return rejected("upload", upload.object, response);
  upload.parts[number] = fmt::format(
      "<Part><ChecksumCRC32C>{}</ChecksumCRC32C><ETag>{}</ETag><PartNumber>{}</PartNumber></Part>", checksum,
      xml_escape(response.header("etag")), number);
  co_return Status();
}

Task<Status> Objects::complete_upload(const MultipartUpload& upload) {
  std::string manifest;
  for (const auto& [number, element] : upload.parts) manifest += element;
  Call call{.verb = "upload",
            .method = "POST",
            .query = "uploadId=" + percent_encode(upload.id),
            .headers = {{"content-type", "application/xml"}},
            .body = Slice::own("<CompleteMultipartUpload>" + manifest + "</CompleteMultipartUpload>")};
  const Response response = STROM_CO_TRY(co_await send(upload.object, std::move(call)));
  if (response.succeeded() && as_text(response.body).contains("</CompleteMultipartUploadResult>"))
    co_return Status();
  // An earlier attempt may have completed it.
  if (STROM_CO_TRY(co_await is_written_by(upload.object, upload.writer))) co_return Status();
  co_return rejected("upload", upload.object, response);
}

Task<void> Objects::abort_upload(const MultipartUpload& upload) {
  Objects briefly(context_, loop_, async::Deadline::after(loop_, kAbortTime));
  (void)co_await briefly.send(upload.object, {.verb = "abort",
                                              .method = "DELETE",
                                              .query = "uploadId=" + percent_encode(upload.id),
                                              .is_cleanup = true});
}

}  // namespace strom::s3

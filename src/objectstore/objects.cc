#include "objectstore/objects.h"

#include <algorithm>
#include <array>

#include "base/parse_integer.h"
#include "json/object.h"
#include "objectstore/probes.h"

namespace strom::objectstore {

using async::Task;

namespace {

constexpr size_t kMaxInlineDigestBytes = size_t{128} << 10;

// These responses of S3 reject the credentials or the clock, whatever the object.
bool rejects_login(const Response& response) {
  constexpr auto kCodes = std::to_array<std::string_view>(
      {"InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed", "ExpiredToken", "InvalidToken",
       "InvalidTokenId", "TokenRefreshRequired"});
  return response.status == 401 || std::ranges::count(kCodes, error_code_of(response)) > 0;
}

Error failed(std::string_view verb, const Location& object, const Error& reason) {
  return in_context(reason, "failed to {} {}", verb, object.uri());
}

Result<ObjectPart> part_of(Response response, std::string etag, uint64_t offset, uint64_t length) {
  const uint64_t size = response.body.size() + response.bytes_in_place;
  ObjectPart part{.bytes = std::move(response.body), .size = size, .etag = std::move(etag)};
  // Some stores ignore a range that covers the whole object.
  if (response.status == 200 && !part.etag.empty() && offset == 0 && size <= length) {
    part.object_size = size;
    return part;
  }
  const std::string content_range = response.header("content-range");
  // Azurite returns no bytes, instead of status 416, for a range that begins at the object's end.
  if (size == 0 &&
      content_range == fmt::format("bytes {0}-{1}/{0}", offset, static_cast<int64_t>(offset) - 1))
    return ObjectPart();
  const auto range = parse_content_range(content_range);
  if (!range || range->first != offset || size != std::min(length, range->size - offset)) {
    return make_error(ErrorCode::kStorage, "the response does not hold the {} bytes requested at offset {}",
                      length, offset);
  }
  part.object_size = range->size;
  return part;
}

// Whether status 416 means that the object ends at or before `offset`, which can make it count as truncated.
// Without the store's own error code, which GCS and proxies do not send, the object's size decides.
Task<Result<bool>> is_past_end(Objects& store, const Location& object, uint64_t offset, std::string code) {
  if (code == "InvalidRange") co_return true;
  const Response found =
      STROM_CO_TRY(co_await store.send("inspect", object, store.context().protocol.inspect(object)));
  const std::string text = store.context().config.kind == StoreKind::kGcs
                               ? json::text_member(json::parse_or_null(as_text(found.body)), "size")
                               : found.header("content-length");
  co_return found.succeeded() && parse_integer<uint64_t>(text).value_or(UINT64_MAX) <= offset;
}

// A listing may begin with empty pages.
Task<Result<bool>> is_listed(Objects& store, const Location& object) {
  constexpr int kMaxEmptyPages = 100;
  ListQuery query{.recursive = true, .own_key = true};
  for (int page = 0; page < kMaxEmptyPages; ++page) {
    Request request = store.context().protocol.list(object, query);
    request.is_listing = request.may_hedge = true;
    const Response response = STROM_CO_TRY(co_await store.send("list", object, std::move(request)));
    if (!response.succeeded()) co_return store.rejected("list", object, response);
    const auto listing = store.context().protocol.listing_of(response);
    if (!listing.ok()) {
      co_return reword(listing.error(), "{}; check {}", listing.error().message,
                       option_names(store.context().config.kind).endpoint);
    }
    if (!listing->objects.empty()) co_return listing->objects.front().key == object.key;
    if (listing->next_token.empty()) co_return false;
    query.token = listing->next_token;
  }
  co_return failed("list", object, {ErrorCode::kStorage, "the store returns only empty pages"});
}

}  // namespace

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

Error Objects::rejected(std::string_view verb, const Location& object, const Response& response) const {
  return failed(verb, object,
                {ErrorCode::kStorage, describe_failure(response, context_.config.kind), cause_of(response)});
}

Task<Result<Response>> Objects::send(std::string_view verb, const Location& object, Request request) {
  if (!request.is_listing && object.key.empty())
    co_return failed(verb, object, {ErrorCode::kStorage, "it is a bucket, expected an object"});
  auto credentials = co_await context_.identity.server_credentials(loop_, deadline_, object.bucket);
  const Status authorized = credentials.ok()
                                ? context_.protocol.authorize(request, object, *std::move(credentials))
                                : Status(credentials.error());
  if (!authorized.ok()) co_return failed(verb, object, authorized.error());
  request.background = background_;
  auto response = co_await context_.client.send(loop_, std::move(request), deadline_);
  if (!response.ok()) co_return failed(verb, object, response.error());
  co_return response;
}

Task<Result<Checksum>> Objects::checksum_for(std::string_view verb, const Location& object) {
  auto checksum = co_await context_.probes.checksum(in_foreground(), object);
  if (!checksum.ok()) co_return failed(verb, object, checksum.error());
  co_return checksum;
}

Task<Payload> Objects::payload(Checksum checksum, Slice bytes, uint32_t crc32c) {
  const auto compute = [checksum, bytes, crc32c] {
    return Payload{bytes, checksum, checksum_header(checksum, bytes.view(), crc32c)};
  };
  if (checksum == Checksum::kCrc32c || bytes.size() <= kMaxInlineDigestBytes) co_return compute();
  co_return co_await async::run_on(context_.runtime.remote_pool(), loop_, compute);
}

Task<Status> Objects::put(Location object, Slice body, uint32_t crc32c, Hedging hedging) {
  const Checksum checksum = STROM_CO_TRY(co_await checksum_for("write", object));
  Request request = context_.protocol.put(object, co_await payload(checksum, std::move(body), crc32c), "");
  request.may_hedge = hedging == Hedging::kOn;
  const Response response = STROM_CO_TRY(co_await send("write", object, std::move(request)));
  if (!response.succeeded()) co_return rejected("write", object, response);
  co_return Status();
}

Task<Result<bool>> Objects::put_if_absent(Location object, Slice body, uint32_t crc32c) {
  const std::string writer = new_writer_id();
  const Checksum checksum = STROM_CO_TRY(co_await checksum_for("create", object));
  Request request =
      context_.protocol.put(object, co_await payload(checksum, std::move(body), crc32c), writer);
  const Response response = STROM_CO_TRY(co_await send("create", object, std::move(request)));
  if (context_.protocol.is_conflict(response)) co_return co_await is_written_by(object, writer);
  if (!response.succeeded()) co_return rejected("create", object, response);
  co_return true;
}

Task<Result<bool>> Objects::is_written_by(const Location& object, std::string writer) {
  Request request = context_.protocol.inspect(object);
  request.may_hedge = true;
  const Response response = STROM_CO_TRY(co_await send("inspect", object, std::move(request)));
  if (response.succeeded()) co_return context_.protocol.writer_of(response) == writer;
  // A writer that has lost deletes its files. A proxy can return 404 too, and only a read has an error code.
  if (response.status == 404 && !STROM_CO_TRY(co_await get(object, 0, 1, "", Hedging::kOn))) co_return false;
  co_return rejected("inspect", object, response);
}

Task<Result<bool>> Objects::is_missing(std::string_view verb, const Location& object,
                                       const Response& response) {
  const Absence absence = context_.protocol.absence(response);
  if (absence == Absence::kNone || absence == Absence::kObject) co_return absence == Absence::kObject;
  Error outage = rejected(verb, object, response);
  if (absence == Absence::kObjectOrBucket) {
    // A listing needs no permission on the bucket itself, and only one that parses proves a store.
    const auto listed = co_await is_listed(*this, object);
    if (listed.ok()) co_return !*listed;
    outage = in_context(listed.error(), "failed to {} {}", verb, object.uri());
    if (deadline_.stopped()) co_return outage;
  }
  outage.code = ErrorCode::kRequestTimeOut;
  co_return outage;
}

Task<Result<std::optional<ObjectPart>>> Objects::get(Location object, uint64_t offset, uint64_t length,
                                                     std::string etag, Hedging hedging) {
  Request request = context_.protocol.get(object, etag);
  request.may_hedge = hedging == Hedging::kOn;
  return get_range(std::move(object), offset, length, std::move(etag), std::move(request));
}

// It is never hedged, because two attempts would write to the same buffer.
Task<Result<std::optional<ObjectPart>>> Objects::get_into(Location object, uint64_t offset, SharedBuffer into,
                                                          std::string etag) {
  Request request = context_.protocol.get(object, etag);
  request.into = into;
  auto part = STROM_CO_TRY(
      co_await get_range(std::move(object), offset, into.size(), std::move(etag), std::move(request)));
  if (part) {
    const Buffer body = std::exchange(part->bytes, {});
    std::ranges::copy(body, into.data());
  }
  co_return part;
}

Task<Result<std::optional<ObjectPart>>> Objects::get_range(Location object, uint64_t offset, uint64_t length,
                                                           std::string etag, Request request) {
  // Stores parse the range as signed numbers.
  offset = std::min<uint64_t>(offset, INT64_MAX - length);
  request.headers["range"] = fmt::format("bytes={}-{}", offset, offset + length - 1);
  auto sent = co_await send("read", object, request);
  if (!sent.ok()) {
    // A refused login says nothing about the file, and must not make a snapshot look lost.
    Error error = sent.error();
    if (error.cause == Cause::kCredentials && error.code == ErrorCode::kStorage && !deadline_.stopped())
      error.code = ErrorCode::kRequestTimeOut;
    co_return error;
  }
  Response response = *std::move(sent);
  if (STROM_CO_TRY(co_await is_missing("read", object, response))) co_return std::optional<ObjectPart>();
  // The listing has the object, which may have been written since the read.
  if (context_.protocol.absence(response) == Absence::kObjectOrBucket)
    response = STROM_CO_TRY(co_await send("read", object, std::move(request)));
  if (response.status == 416) {
    if (STROM_CO_TRY(co_await is_past_end(*this, object, offset, error_code_of(response))))
      co_return std::optional(ObjectPart());
  }
  std::string version = context_.protocol.version_of(response);
  if (!etag.empty() &&
      (response.status == 412 || (response.succeeded() && !version.empty() && version != etag)))
    co_return failed("read", object, {ErrorCode::kStorage, "it was replaced meanwhile"});
  if (!response.succeeded()) {
    Error error = rejected("read", object, response);
    // Neither must a wrong clock or key, or a signature or role that ends while the server runs. S3 also
    // denies single objects, and a lake's store, which has no roots, renews its credentials after kStorage.
    const bool is_locked_out = (error.cause == Cause::kCredentials || error.cause == Cause::kDenied) &&
                               !context_.config.roots.empty() &&
                               (context_.config.kind != StoreKind::kS3 || rejects_login(response));
    if (is_locked_out || !context_.client.verified()) error.code = ErrorCode::kRequestTimeOut;
    co_return error;
  }
  auto part = part_of(std::move(response), std::move(version), offset, length);
  if (!part.ok()) co_return failed("read", object, part.error());
  co_return std::optional(*std::move(part));
}

Task<Status> Objects::remove(Location object) {
  const Response response = STROM_CO_TRY(co_await send("delete", object, context_.protocol.remove(object)));
  if (response.succeeded() || STROM_CO_TRY(co_await is_missing("delete", object, response)))
    co_return Status();
  co_return rejected("delete", object, response);
}

Task<Status> Objects::remove_directory(Location directory) {
  if (!context_.protocol.has_directories() || directory.key.empty()) co_return Status();
  const Response response =
      STROM_CO_TRY(co_await send("delete", directory, context_.protocol.remove(directory)));
  // A directory that stays does no harm. It may have new files, or Azure may refuse to delete it as a blob.
  if (response.succeeded() || response.status == 409 || response.status == 400 ||
      context_.protocol.absence(response) == Absence::kObject)
    co_return Status();
  co_return rejected("delete", directory, response);
}

Task<Result<Listing>> Objects::list(Location directory, bool recursive, std::string token,
                                    std::string after) {
  const std::string prefix = directory.prefix();
  Request request = context_.protocol.list(
      directory, {recursive, token, token.empty() && !after.empty() ? prefix + after : std::string()});
  request.is_listing = true;
  request.may_hedge = true;
  const Response response = STROM_CO_TRY(co_await send("list", directory, std::move(request)));
  if (!response.succeeded()) co_return rejected("list", directory, response);
  auto listing = context_.protocol.listing_of(response);
  if (!listing.ok()) {
    const StoreKind kind = context_.config.kind;
    co_return failed(
        "list", directory,
        reword(listing.error(), "{}; check {}{}", listing.error().message, option_names(kind).endpoint,
               kind == StoreKind::kS3 ? " and s3.path-style-access" : ""));
  }
  const auto is_below = [&](const std::string& key) { return key.starts_with(prefix); };
  if (!std::ranges::all_of(listing->objects, is_below, &ListedObject::key) ||
      !std::ranges::all_of(listing->prefixes, is_below) || (!token.empty() && listing->next_token == token)) {
    co_return failed("list", directory,
                     {ErrorCode::kStorage, "the store returned other keys or repeated a page"});
  }
  co_return listing;
}

}  // namespace strom::objectstore

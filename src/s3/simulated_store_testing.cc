#include "s3/simulated_store_testing.h"

#include <fmt/chrono.h>

#include "base/crc32c.h"
#include "base/strings.h"
#include "s3/objects.h"

namespace strom::s3 {
namespace {

constexpr std::string_view kBucket = "/bucket/";
constexpr size_t kPageSize = 1000;
constexpr const char* kWriter = "x-amz-meta-strom-writer";

Response xml(int status, std::string_view body) {
  return {.status = status, .body = Buffer(body.begin(), body.end())};
}
Response error(int status, std::string_view code) {
  return xml(status, fmt::format("<Error><Code>{}</Code></Error>", code));
}

std::string header(const Request& request, const std::string& name) {
  return request.headers.contains(name) ? request.headers.at(name) : "";
}

std::string timestamp(int64_t ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(ms / 1000), ms % 1000);
}

std::map<std::string, std::string> parse_query(std::string_view text) {
  std::map<std::string, std::string> query;
  for (const std::string_view field : split(text, '&')) {
    const size_t equals = field.find('=');
    if (equals != std::string_view::npos)
      query[std::string(field.substr(0, equals))] = form_decode(field.substr(equals + 1));
  }
  return query;
}

}  // namespace

Config SimulatedStore::config() {
  const Endpoint endpoint{.host = "store.invalid"};
  return {.roots = {{"s3", "bucket", "root"}},
          .endpoint = endpoint,
          .sts_endpoint = endpoint,
          .region = "test-1",
          .path_style = true,
          .credentials = Credentials{"server-key", "server-secret"},
          .request_timeout = std::chrono::milliseconds(100),
          .part_bytes = 1 << 20};
}

void SimulatedStore::inject_random_faults(int percent) {
  faults = [this, percent](const Request& request) {
    int& in_a_row = faults_in_a_row_[request.method + request.target + header(request, "range")];
    const bool fails = in_a_row < 2 && static_cast<int>(runtime_.random() % 100) < percent;
    in_a_row = fails ? in_a_row + 1 : 0;
    return fails ? static_cast<Fault>(1 + runtime_.random() % (in_a_row == 1 ? 4 : 3)) : Fault::kNone;
  };
}

Transport::Cancel SimulatedStore::send(Request request, Done<Response> done) {
  const Fault fault = faults(request);
  Result<Response> response = Error{ErrorCode::kRequestTimeOut, "connection reset"};
  if (fault == Fault::kThrottled) response = error(503, "SlowDown");
  if (fault == Fault::kNone || fault == Fault::kSlow) response = handle(request);
  if (fault == Fault::kResponseLost) (void)handle(request);
  if (request.background) {  // The record must not keep a buffer from its budget.
    request.body = Slice();
    request.into = SharedBuffer();
  }
  requests.push_back(std::move(request));
  const std::chrono::microseconds delay(fault == Fault::kSlow ? 60'000'000 : 1 + runtime_.random() % 2000);
  async::EventLoop& loop = runtime_.loop(0);
  loop.post([&loop, delay, done = std::move(done), response = std::move(response)] {
    loop.schedule(loop.now() + delay, [done, response] { done(response); });
  });
  return [] {};
}

void SimulatedStore::find_credentials(Done<Credentials> done) { done(*config().credentials); }

const Buffer* SimulatedStore::find(const std::string& key) const {
  const auto found = objects_.find(key);
  return found == objects_.end() ? nullptr : &found->second.bytes;
}

std::vector<std::string> SimulatedStore::keys() const {
  std::vector<std::string> keys;
  keys.reserve(objects_.size());
  for (const auto& [key, object] : objects_) keys.push_back(key);
  return keys;
}

Response SimulatedStore::handle(const Request& request) {
  if (request.credentials) {
    const auto expiry = expiry_of_key_.find(request.credentials->access_key);
    if (expiry == expiry_of_key_.end()) return error(403, "InvalidAccessKeyId");
    if (expiry->second <= runtime_.clock().wall_ms()) return error(400, "ExpiredToken");
  }
  if (request.service == "sts") return issue_credentials(request);
  if (!request.credentials) return error(403, "AccessDenied");
  if (!request.target.starts_with(kBucket)) return error(404, "NoSuchBucket");
  const size_t mark = std::min(request.target.find('?'), request.target.size());
  const std::string key = form_decode(request.target.substr(kBucket.size(), mark - kBucket.size()));
  Query query = parse_query(request.target.substr(std::min(mark + 1, request.target.size())));
  if (request.method == "PUT" &&
      header(request, "x-amz-checksum-crc32c") != checksum_header(crc32c(request.body.view())))
    return error(400, "BadDigest");
  if (key.empty()) return list(std::move(query));
  if (!query.empty()) return multipart(key, request, std::move(query));
  if (request.method == "DELETE") {
    objects_.erase(key);
    return {.status = 204};
  }
  if (request.method != "PUT") return get(key, request);
  if (header(request, "if-none-match") == "*" && objects_.contains(key))
    return error(412, "PreconditionFailed");
  store(key, Buffer(request.body.view().begin(), request.body.view().end()), header(request, kWriter));
  return {.status = 200};
}

Response SimulatedStore::issue_credentials(const Request& request) {
  if (!request.credentials && parse_query(as_text(request.body.view()))["WebIdentityToken"] != "valid-token")
    return error(400, "InvalidIdentityToken");
  const std::string key = fmt::format("temporary-key-{}", ++next_id_);
  expiry_of_key_[key] = runtime_.clock().wall_ms() + credential_lifetime_ms;
  return xml(
      200, fmt::format(
               "<Credentials><AccessKeyId>{}</AccessKeyId><SecretAccessKey>temporary-secret</SecretAccessKey>"
               "<SessionToken>session</SessionToken><Expiration>{}</Expiration></Credentials>",
               key, timestamp(expiry_of_key_[key])));
}

void SimulatedStore::store(const std::string& key, Buffer bytes, std::string writer) {
  objects_[key] = {std::move(bytes),
                   {{"etag", fmt::format("\"{}\"", ++next_id_)}, {kWriter, std::move(writer)}},
                   runtime_.clock().wall_ms()};
}

Response SimulatedStore::list(Query query) const {
  const std::string& prefix = query["prefix"];
  std::string body = "<ListBucketResult><EncodingType>url</EncodingType>";
  std::string last_group;
  size_t count = 0;
  auto object = objects_.lower_bound(std::max(prefix, form_decode(query["continuation-token"])));
  for (; object != objects_.end() && object->first.starts_with(prefix); ++object) {
    const std::string& key = object->first;
    if (key <= query["start-after"]) continue;
    const size_t slash = query.contains("delimiter") ? key.find('/', prefix.size()) : std::string::npos;
    if (!last_group.empty() && key.starts_with(last_group)) continue;
    if (count++ == kPageSize) {
      body += fmt::format("<IsTruncated>true</IsTruncated><NextContinuationToken>{}</NextContinuationToken>",
                          percent_encode(key));
      break;
    }
    if (slash != std::string::npos) {
      last_group = key.substr(0, slash + 1);
      body += fmt::format("<CommonPrefixes><Prefix>{}</Prefix></CommonPrefixes>", encode_path(last_group));
    } else {
      body +=
          fmt::format("<Contents><Key>{}</Key><LastModified>{}</LastModified><Size>{}</Size></Contents>",
                      encode_path(key), timestamp(object->second.modified_ms), object->second.bytes.size());
    }
  }
  return xml(200, body + "</ListBucketResult>");
}

Response SimulatedStore::get(const std::string& key, const Request& request) const {
  const auto found = objects_.find(key);
  if (found == objects_.end()) return error(404, "NoSuchKey");
  const Object& object = found->second;
  Response response{.status = 200, .headers = object.headers};
  if (request.method == "HEAD") return response;
  if (request.headers.contains("if-match") && header(request, "if-match") != response.header("etag"))
    return error(412, "PreconditionFailed");
  const std::string range = header(request, "range");
  const uint64_t first = std::stoull(range.substr(range.find('=') + 1));
  if (first >= object.bytes.size()) return error(416, "InvalidRange");
  const uint64_t last =
      std::min<uint64_t>(std::stoull(range.substr(range.find('-') + 1)), object.bytes.size() - 1);
  response.status = 206;
  response.headers["content-range"] = fmt::format("bytes {}-{}/{}", first, last, object.bytes.size());
  append(response.body, ByteView(object.bytes).subspan(first, last - first + 1));
  return response;
}

Response SimulatedStore::multipart(const std::string& key, const Request& request, Query query) {
  if (query.contains("uploads")) {
    const std::string id = fmt::format("upload+{}", ++next_id_);
    uploads_[id].writer = header(request, kWriter);
    return xml(200, fmt::format("<UploadId>{}</UploadId>", id));
  }
  const auto upload = uploads_.find(query["uploadId"]);
  if (upload == uploads_.end()) return error(404, "NoSuchUpload");
  if (request.method == "PUT") {
    upload->second.parts[std::stoi(query["partNumber"])].assign(request.body.view().begin(),
                                                                request.body.view().end());
    return {.status = 200, .headers = {{"etag", "\"part\""}}};
  }
  Buffer bytes;
  for (const auto& [number, part] : upload->second.parts) append(bytes, part);
  if (request.method == "POST") store(key, std::move(bytes), upload->second.writer);
  uploads_.erase(upload);
  return xml(200, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>");
}

}  // namespace strom::s3

#include "objectstore/simulated_store_testing.h"

#include <fmt/chrono.h>

#include "base/contains.h"
#include "base/crc32c.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "objectstore/responses.h"

namespace strom::objectstore {
namespace {

constexpr std::string_view kBucket = "/bucket/";
constexpr size_t kPageSize = 1000;
// The page token of a listing's start. It sorts before every key.
constexpr std::string_view kStartToken = "!";
constexpr const char* kWriter = "x-amz-meta-strom-writer";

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

SimulatedStore::SimulatedStore(async::Runtime& runtime, StoreKind kind) : runtime_(runtime), kind_(kind) {
  if (kind != StoreKind::kGcs) verified.push_back(Checksum::kMd5);
  if (kind == StoreKind::kS3 || kind == StoreKind::kGcs) verified.push_back(Checksum::kCrc32c);
  if (kind == StoreKind::kAzure) verified.push_back(Checksum::kCrc64);
}

Response SimulatedStore::text(int status, std::string_view body) {
  return {.status = status, .body = Buffer(body.begin(), body.end())};
}

Response SimulatedStore::error(int status, std::string_view code) const {
  if (kind_ == StoreKind::kGcs)
    return text(status, fmt::format(R"({{"error":{{"errors":[{{"reason":"{}"}}]}}}})", code));
  return text(status, fmt::format("<Error><Code>{}</Code></Error>", code));
}

std::string SimulatedStore::header(const Request& request, const std::string& name) {
  return request.headers.contains(name) ? request.headers.at(name) : "";
}

std::string SimulatedStore::vendor_header(std::string_view name) const {
  return fmt::format("x-{}-{}", to_lower(object_store(kind_).name), name);
}

std::string SimulatedStore::timestamp(int64_t ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(ms / 1000), ms % 1000);
}

Config SimulatedStore::config(StoreKind kind) {
  const Endpoint endpoint{.host = "store.invalid"};
  const bool is_azure = kind == StoreKind::kAzure;
  Config config{.roots = {{std::string(object_store(kind).schemes[0]),
                           is_azure ? "bucket@account.dfs.core.windows.net" : "bucket", "root"}},
                .endpoint = endpoint,
                .sts_endpoint = endpoint,
                .region = "test-1",
                .path_style = true,
                .credentials = Credentials{"server-key", "server-secret"},
                .request_timeout = std::chrono::milliseconds(100),
                .part_bytes = 1 << 20,
                .kind = kind};
  config.client_tokens = kind == StoreKind::kS3;
  if (is_azure || kind == StoreKind::kGcs) config.credentials = Credentials{.session_token = "server-key"};
  return config;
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
  if (fault == Fault::kThrottled) response = error(kind_ == StoreKind::kGcs ? 429 : 503, "SlowDown");
  if (fault == Fault::kNone || fault == Fault::kSlow) response = handle(request);
  if (response.ok()) rewrite(request, *response);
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
  const std::string bearer = header(request, "authorization");
  const bool has_login = request.credentials || !bearer.empty();
  if (has_login) {
    const auto expiry = expiry_of_key_.find(request.credentials ? request.credentials->access_key
                                                                : bearer.substr(bearer.find(' ') + 1));
    if (expiry == expiry_of_key_.end()) return error(403, "InvalidAccessKeyId");
    if (expiry->second <= runtime_.clock().wall_ms()) return error(400, "ExpiredToken");
  }
  if (request.service == "sts") return issue_credentials(request);
  if (!has_login) return error(403, "AccessDenied");
  const size_t mark = std::min(request.target.find('?'), request.target.size());
  const std::string path = form_decode(request.target.substr(0, mark));
  Query query = parse_query(request.target.substr(std::min(mark + 1, request.target.size())));
  if (kind_ == StoreKind::kAzure) return handle_azure(request, path, std::move(query));
  if (kind_ == StoreKind::kGcs) return handle_gcs(request, path, std::move(query));
  return handle_s3(request, path, std::move(query));
}

Response SimulatedStore::issue_credentials(const Request& request) {
  Query form = parse_query(as_text(request.body.view()));
  const bool is_valid = request.credentials || form["WebIdentityToken"] == "valid-token" ||
                        form["client_assertion"] == "valid-token" ||
                        form["client_secret"] == "valid-secret" || form["AccessKeyId"] == "server-key" ||
                        header(request, "metadata-flavor") == "Google";
  if (!is_valid) return error(400, "InvalidIdentityToken");
  if (contains(denied_actions, form["Action"])) return error(403, "AccessDenied");
  const std::string key = fmt::format("temporary-key-{}", ++next_id_);
  expiry_of_key_[key] = runtime_.clock().wall_ms() + credential_lifetime_ms;
  if (kind_ == StoreKind::kAzure || kind_ == StoreKind::kGcs)
    return text(
        200, fmt::format(R"({{"access_token":"{}","expires_in":{}}})", key, credential_lifetime_ms / 1000));
  const bool is_oss = kind_ == StoreKind::kOss;
  return text(200, fmt::format("<Credentials><AccessKeyId>{0}</AccessKeyId><{1}>temporary-secret</{1}>"
                               "<{2}>session</{2}><Expiration>{3}</Expiration></Credentials>",
                               key, is_oss ? "AccessKeySecret" : "SecretAccessKey",
                               is_oss ? "SecurityToken" : "SessionToken", timestamp(expiry_of_key_[key])));
}

bool SimulatedStore::is_corrupt(Checksum checksum, std::string_view digest, ByteView bytes) const {
  return !digest.empty() && contains(verified, checksum) &&
         digest != checksum_header(checksum, bytes, crc32c(bytes));
}

std::optional<Response> SimulatedStore::refuse_create(const std::string& key) const {
  if (condition == Condition::kRejected) return error(400, "NotImplemented");
  if (condition == Condition::kIgnored || !objects_.contains(key)) return std::nullopt;
  if (kind_ == StoreKind::kS3 || kind_ == StoreKind::kGcs) return error(412, "PreconditionFailed");
  return error(409, kind_ == StoreKind::kAzure ? "BlobAlreadyExists" : "FileAlreadyExists");
}

void SimulatedStore::store(const std::string& key, Buffer bytes, std::string writer) {
  const int64_t now_ms = runtime_.clock().wall_ms();
  objects_[key] = {std::move(bytes), std::to_string(++next_id_), std::move(writer), now_ms};
  for (size_t slash = key.find('/'); has_namespace && slash != std::string::npos;
       slash = key.find('/', slash + 1))
    objects_.emplace(key.substr(0, slash), Object{.modified_ms = now_ms, .is_directory = true});
}

SimulatedStore::Page SimulatedStore::page(const std::string& prefix, bool grouped, const std::string& after,
                                          std::string_view limit) const {
  if (is_stingy && after.empty()) return {.last = std::string(kStartToken)};
  const size_t size = parse_integer<size_t>(limit).value_or(kPageSize);
  Page found;
  std::string last = after;
  for (auto object = objects_.lower_bound(std::max(prefix, after));
       object != objects_.end() && object->first.starts_with(prefix); ++object) {
    const std::string& key = object->first;
    const size_t slash = grouped ? key.find('/', prefix.size()) : std::string::npos;
    const std::string name = slash == std::string::npos ? key : key.substr(0, slash + 1);
    if (name <= last) continue;
    if (found.keys.size() + found.prefixes.size() == size) {
      found.last = last;
      break;
    }
    (slash == std::string::npos ? found.keys : found.prefixes).push_back(name);
    last = name;
  }
  return found;
}

Response SimulatedStore::get(const Object& object, const Request& request, std::string_view version) const {
  Response response{.status = 200};
  response.headers[kind_ == StoreKind::kGcs ? "x-goog-generation" : "etag"] = object.version;
  response.headers[kind_ == StoreKind::kAzure ? "x-ms-meta-strom_writer" : kWriter] = object.writer;
  if (request.method == "HEAD") {
    response.headers["content-length"] = std::to_string(object.bytes.size());
    return response;
  }
  if (!version.empty() && version != object.version) return error(412, "PreconditionFailed");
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

Response SimulatedStore::handle_s3(const Request& request, const std::string& path, Query query) {
  if (!has_bucket || !path.starts_with(kBucket)) return error(404, "NoSuchBucket");
  const std::string key = path.substr(kBucket.size());
  const std::string md5 = header(request, "content-md5");
  const std::string crc = header(request, "x-amz-checksum-crc32c");
  const bool is_unchecked = (md5 + crc).empty() && (kind_ == StoreKind::kS3 || !query.contains("partNumber"));
  if (request.method == "PUT" && (is_unchecked || is_corrupt(Checksum::kMd5, md5, request.body.view()) ||
                                  is_corrupt(Checksum::kCrc32c, crc, request.body.view())))
    return error(400, "BadDigest");
  if (key.empty()) return list_s3(std::move(query));
  if (!query.empty()) return multipart(key, request, std::move(query));
  if (request.method == "DELETE") {
    objects_.erase(key);
    return {.status = 204};
  }
  if (request.method != "PUT") {
    return objects_.contains(key) ? get(objects_.at(key), request, header(request, "if-match"))
                                  : error(404, "NoSuchKey");
  }
  const bool has_own_header = kind_ != StoreKind::kS3;
  if (has_own_header && request.headers.contains("if-none-match")) return error(400, "NotImplemented");
  if (has_own_header ? header(request, vendor_header("forbid-overwrite")) == "true"
                     : header(request, "if-none-match") == "*") {
    if (auto refusal = refuse_create(key)) return *std::move(refusal);
  }
  store(key, Buffer(request.body.view().begin(), request.body.view().end()), header(request, kWriter));
  return {.status = 200};
}

// COS and OBS know only version 1, and OBS does not encode keys.
Response SimulatedStore::list_s3(Query query) const {
  const bool has_tokens = query["list-type"] == "2" && (kind_ == StoreKind::kS3 || kind_ == StoreKind::kOss);
  const bool encodes = query["encoding-type"] == "url" && kind_ != StoreKind::kObs;
  const auto encoded = [encodes](const std::string& key) {
    return encodes ? encode_path(key) : xml_escape(key);
  };
  const std::string after =
      has_tokens ? std::max(form_decode(query["continuation-token"]), query["start-after"]) : query["marker"];
  const Page found = page(query["prefix"], query.contains("delimiter"), after, query["max-keys"]);
  std::string body = encodes ? "<ListBucketResult><EncodingType>url</EncodingType>" : "<ListBucketResult>";
  if (!found.last.empty()) {
    body += fmt::format("<IsTruncated>true</IsTruncated><{0}>{1}</{0}>",
                        has_tokens ? "NextContinuationToken" : "NextMarker", encoded(found.last));
  }
  for (const std::string& prefix : found.prefixes)
    body += fmt::format("<CommonPrefixes><Prefix>{}</Prefix></CommonPrefixes>", encoded(prefix));
  for (const std::string& key : found.keys) {
    const Object& object = objects_.at(key);
    body += fmt::format("<Contents><Key>{}</Key><LastModified>{}</LastModified><Size>{}</Size></Contents>",
                        encoded(key), timestamp(object.modified_ms), object.bytes.size());
  }
  return text(200, body + "</ListBucketResult>");
}

Response SimulatedStore::multipart(const std::string& key, const Request& request, Query query) {
  if (query.contains("uploads")) {
    const std::string id = fmt::format("upload+{}", ++next_id_);
    uploads_[id].writer = header(request, kWriter);
    return text(200, fmt::format("<UploadId>{}</UploadId>", id));
  }
  const auto upload = uploads_.find(query["uploadId"]);
  if (upload == uploads_.end()) return error(404, "NoSuchUpload");
  if (request.method == "PUT") {
    upload->second.parts[std::stoi(query["partNumber"])].assign(request.body.view().begin(),
                                                                request.body.view().end());
    Response response{.status = 200, .headers = {{"etag", "\"part\""}}};
    if (!is_stingy)
      response.headers[vendor_header("hash-crc64ecma")] = std::to_string(crc64_xz(request.body.view()));
    return response;
  }
  Buffer bytes;
  for (const auto& [number, part] : upload->second.parts) append(bytes, part);
  if (request.method == "POST") store(key, std::move(bytes), upload->second.writer);
  uploads_.erase(upload);
  return text(200, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>");
}

}  // namespace strom::objectstore

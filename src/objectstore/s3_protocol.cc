// The protocol of S3, and of OSS, COS and OBS, which differ from it in their conditions and listings.
#include <algorithm>
#include <array>
#include <atomic>
#include <map>

#include "base/contains.h"
#include "base/strings.h"
#include "objectstore/objects.h"

namespace strom::objectstore {

using async::Task;

namespace {

constexpr const char* kS3WriterHeader = "x-amz-meta-strom-writer";
constexpr std::array kS3Checksums = {Checksum::kCrc32c, Checksum::kMd5};
constexpr auto kConflictCodes = std::to_array<std::string_view>({"FileAlreadyExists", "ObjectAlreadyExists"});

struct Dialect {
  std::string_view vendor;  // in the names of its own headers
  std::string_view condition;
  Paging paging;
  bool encodes_keys = true;
  bool reports_crc = false;  // Its response to an upload has the CRC-64/XZ of the bytes that it has received.
};

Dialect dialect_of(StoreKind kind) {
  if (kind == StoreKind::kOss) return {"oss", "x-oss-forbid-overwrite", Paging::kTokens, true, true};
  if (kind == StoreKind::kCos) return {"cos", "x-cos-forbid-overwrite", Paging::kMarkers, true, true};
  if (kind == StoreKind::kObs) return {"obs", "x-obs-forbid-overwrite", Paging::kMarkers, false};
  return {"amz", "If-None-Match", Paging::kTokens};
}

Request s3_request(const Config& config, std::string method, const Location& object,
                   std::string_view query = {}) {
  Request request{
      .endpoint = config.endpoint, .method = std::move(method), .target = "/" + encode_path(object.key)};
  // A wildcard certificate does not cover a bucket name with dots.
  if (config.path_style || object.bucket.contains('.')) {
    request.target = "/" + object.bucket + request.target;
  } else {
    request.endpoint.host = object.bucket + "." + request.endpoint.host;
  }
  if (!query.empty()) request.target += fmt::format("?{}", query);
  return request;
}

Request s3_put(const Config& config, const Location& object, Payload payload, std::string_view query = {}) {
  Request request = s3_request(config, "PUT", object, query);
  request.headers[payload.checksum == Checksum::kMd5 ? "content-md5" : "x-amz-checksum-crc32c"] =
      payload.digest;
  request.body = std::move(payload.bytes);
  return request;
}

class MultipartUpload final : public PartUpload {
 public:
  MultipartUpload(const Config& config, Location object, std::atomic<bool>& reports_crc)
      : config_(config), object_(std::move(object)), reports_crc_(reports_crc) {}

  Task<Status> begin(Objects objects) override {
    checksum_ = STROM_CO_TRY(co_await objects.checksum_for("upload", object_));
    writer_ = objects.new_writer_id();
    Request request = s3_request(config_, "POST", object_, "uploads=");
    request.headers[kS3WriterHeader] = writer_;
    if (checksum_ == Checksum::kCrc32c) request.headers["x-amz-checksum-algorithm"] = "CRC32C";
    const Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    if (response.succeeded()) id_ = percent_encode(xml_text(as_text(response.body), "UploadId"));
    if (id_.empty()) co_return objects.rejected("upload", object_, response);
    co_return Status();
  }

  Task<Status> put(Objects objects, size_t index, Slice bytes, uint32_t crc32c) override {
    const std::string query = fmt::format("partNumber={}&uploadId={}", index + 1, id_);
    std::optional<Response> confirmed;
    if (checksum_ == Checksum::kMd5 && reports_crc_)
      confirmed = STROM_CO_TRY(co_await put_and_compare(objects, query, bytes));
    if (!confirmed) {
      Request request =
          s3_put(config_, object_, co_await objects.payload(checksum_, std::move(bytes), crc32c), query);
      confirmed = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    }
    const Response& response = *confirmed;
    if (!response.succeeded()) co_return objects.rejected("upload", object_, response);
    const std::string checksum =
        checksum_ == Checksum::kCrc32c
            ? fmt::format("<ChecksumCRC32C>{}</ChecksumCRC32C>", checksum_header(crc32c))
            : std::string();
    parts_[index] = fmt::format("<Part>{}<ETag>{}</ETag><PartNumber>{}</PartNumber></Part>", checksum,
                                xml_escape(response.header("etag")), index + 1);
    co_return Status();
  }

  Task<Status> complete(Objects objects) override {
    std::string manifest;
    for (const auto& [index, element] : parts_) manifest += element;
    Request request = s3_request(config_, "POST", object_, "uploadId=" + id_);
    request.headers["content-type"] = "application/xml";
    request.body = Slice::own("<CompleteMultipartUpload>" + manifest + "</CompleteMultipartUpload>");
    const Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    if (response.succeeded() && as_text(response.body).contains("</CompleteMultipartUploadResult>"))
      co_return Status();
    // An earlier attempt may have completed it.
    if (STROM_CO_TRY(co_await objects.is_written_by(object_, writer_))) co_return Status();
    co_return objects.rejected("upload", object_, response);
  }

  Task<void> abort(Objects objects) override {
    if (id_.empty()) co_return;
    Request request = s3_request(config_, "DELETE", object_, "uploadId=" + id_);
    request.is_cleanup = true;
    (void)co_await objects.send("abort", object_, std::move(request));
  }

 private:
  // Nobody sees a part before the upload is complete, so the CRC that the store reports protects it as well
  // as MD5 does, for a fraction of the CPU time. Nothing if the part must be sent again with MD5.
  Task<Result<std::optional<Response>>> put_and_compare(Objects& objects, const std::string& query,
                                                        const Slice& bytes) {
    const uint64_t crc = co_await async::run_on(objects.context().runtime.remote_pool(), objects.loop(),
                                                [bytes] { return crc64_xz(bytes.view()); });
    Request request = s3_request(config_, "PUT", object_, query);
    request.body = bytes;
    Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    const std::string reported =
        response.header(fmt::format("x-{}-hash-crc64ecma", dialect_of(config_.kind).vendor));
    if (response.succeeded() && reported == std::to_string(crc)) co_return std::optional(std::move(response));
    // This store reports none, or insists on MD5.
    if (response.succeeded() ? reported.empty() : response.status == 400) reports_crc_ = false;
    co_return std::optional<Response>();
  }

  const Config& config_;
  const Location object_;
  std::atomic<bool>& reports_crc_;
  Checksum checksum_ = Checksum::kCrc32c;
  std::string writer_;
  std::string id_;                       // percent-encoded
  std::map<size_t, std::string> parts_;  // the <Part> elements so far
};

class S3Protocol final : public Protocol {
 public:
  explicit S3Protocol(const Config& config)
      : config_(config), dialect_(dialect_of(config.kind)), reports_crc_(dialect_.reports_crc) {}

  std::span<const Checksum> checksums() const override { return kS3Checksums; }
  std::string_view condition() const override { return dialect_.condition; }
  uint64_t part_bytes(uint64_t size) const override {
    return std::max(config_.part_bytes, size / kMaxParts + 1);
  }

  Request put(const Location& object, Payload payload, const std::string& writer) const override {
    Request request = s3_put(config_, object, std::move(payload));
    if (writer.empty()) return request;
    request.headers[kS3WriterHeader] = writer;
    request.headers[to_lower(dialect_.condition)] = config_.kind == StoreKind::kS3 ? "*" : "true";
    // OBS may expect the prefix of the signature's protocol.
    if (config_.kind == StoreKind::kObs) request.headers["x-amz-forbid-overwrite"] = "true";
    return request;
  }

  Request get(const Location& object, const std::string& version) const override {
    Request request = s3_request(config_, "GET", object);
    if (!version.empty()) request.headers["if-match"] = version;
    // Otherwise OSS returns the whole object for a range that reaches past its end.
    if (config_.kind == StoreKind::kOss) request.headers["x-oss-range-behavior"] = "standard";
    return request;
  }

  Request inspect(const Location& object) const override { return s3_request(config_, "HEAD", object); }
  Request remove(const Location& object) const override { return s3_request(config_, "DELETE", object); }

  Request list(const Location& directory, const ListQuery& query) const override {
    const bool has_tokens = dialect_.paging == Paging::kTokens;
    std::string text =
        fmt::format("{}{}prefix={}", has_tokens ? "list-type=2&" : "",
                    dialect_.encodes_keys ? "encoding-type=url&" : "", percent_encode(directory.prefix()));
    if (!query.recursive) text += "&delimiter=%2F";
    if (!query.token.empty())
      text += (has_tokens ? "&continuation-token=" : "&marker=") + percent_encode(query.token);
    if (!query.after.empty())
      text += (has_tokens ? "&start-after=" : "&marker=") + percent_encode(query.after);
    if (config_.page_files > 0) {
      text += fmt::format("&max-keys={}", config_.page_files);
    } else if (config_.kind == StoreKind::kOss) {
      text += "&max-keys=1000";  // Its default is 100.
    }
    return s3_request(config_, "GET", directory.with_key(""), text);
  }

  std::unique_ptr<PartUpload> upload(Location object, async::EventLoop& /*loop*/) const override {
    return std::make_unique<MultipartUpload>(config_, std::move(object), reports_crc_);
  }

  Status authorize(Request& request, const Location& /*bucket*/, Credentials credentials) const override {
    request.credentials = std::move(credentials);
    request.region = config_.region;
    return {};
  }

  // A server that is no object store also returns 404.
  Absence absence(const Response& response) const override {
    const std::string code = response.status == 404 ? error_code_of(response) : std::string();
    if (code == "NoSuchKey") return Absence::kObject;
    return code == "NoSuchBucket" ? Absence::kBucket : Absence::kNone;
  }

  bool is_conflict(const Response& response) const override {
    return response.status == 412 ||
           (response.status == 409 && contains(kConflictCodes, error_code_of(response)));
  }

  std::string writer_of(const Response& response) const override {
    const std::string writer = response.header(kS3WriterHeader);
    return writer.empty() ? response.header(fmt::format("x-{}-meta-strom-writer", dialect_.vendor)) : writer;
  }

  Result<Listing> listing_of(const Response& response) const override {
    return parse_listing(as_text(response.body), dialect_.paging);
  }

 private:
  const Config& config_;
  const Dialect dialect_;
  mutable std::atomic<bool> reports_crc_;
};

}  // namespace

std::unique_ptr<Protocol> make_s3_protocol(const Config& config) {
  return std::make_unique<S3Protocol>(config);
}

}  // namespace strom::objectstore

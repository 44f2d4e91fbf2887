// The Blob API of Azure Storage, with block blobs. It also serves accounts with a hierarchical namespace.
#include <algorithm>
#include <array>
#include <map>

#include <fmt/chrono.h>

#include "auth/crypto.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "objectstore/objects.h"

namespace strom::objectstore {

using async::Task;

namespace {

constexpr const char* kBlobApiVersion = "2021-12-02";
// The name of a blob's metadata cannot have a hyphen.
constexpr const char* kBlobWriterHeader = "x-ms-meta-strom_writer";
constexpr std::array kBlobChecksums = {Checksum::kCrc64, Checksum::kMd5};

Container container_of(const Location& location) {
  return parse_container(location.bucket).value_or(Container());
}

Request blob_request(const Config& config, std::string method, const Location& object,
                     std::string_view query = {}) {
  const Container container = container_of(object);
  Request request{.endpoint = config.endpoint_of(object),
                  .method = std::move(method),
                  .target = "/" + container.name,
                  .headers = {{"x-ms-version", kBlobApiVersion}}};
  if (!request.endpoint.host.starts_with(container.account + "."))
    request.target.insert(0, "/" + container.account);
  if (!object.key.empty()) request.target += "/" + encode_path(object.key);
  if (!query.empty()) request.target += fmt::format("?{}", query);
  return request;
}

Request blob_put(const Config& config, const Location& object, Payload payload, std::string_view query = {}) {
  Request request = blob_request(config, "PUT", object, query);
  request.headers[payload.checksum == Checksum::kMd5 ? "content-md5" : "x-ms-content-crc64"] = payload.digest;
  request.body = std::move(payload.bytes);
  return request;
}

// The text that a Shared Key signature covers.
std::string shared_key_text(const Request& request, std::string_view account) {
  std::string text = request.method + "\n";
  for (const std::string name :
       {"content-encoding", "content-language", "content-length", "content-md5", "content-type", "date",
        "if-modified-since", "if-match", "if-none-match", "if-unmodified-since", "range"}) {
    if (const auto header = request.headers.find(name); header != request.headers.end())
      text += header->second;
    if (name == "content-length" && request.body_size() > 0) text += std::to_string(request.body_size());
    text += '\n';
  }
  for (const auto& [name, value] : request.headers) {
    if (name.starts_with("x-ms-")) text += fmt::format("{}:{}\n", name, value);
  }
  const std::string_view target = request.target;
  const size_t mark = target.find('?');
  text += fmt::format("/{}{}", account, target.substr(0, mark));
  if (mark == std::string_view::npos) return text;
  std::map<std::string_view, std::string> parameters;
  for (const std::string_view field : split(target.substr(mark + 1), '&'))
    parameters[field.substr(0, field.find('='))] = percent_decode(field.substr(field.find('=') + 1));
  for (const auto& [name, value] : parameters) text += fmt::format("\n{}:{}", name, value);
  return text;
}

// `Fri, 01 Mar 2024 12:00:00 GMT`, as milliseconds since the epoch.
std::optional<int64_t> parse_http_date(std::string_view text) {
  constexpr std::string_view kMonths = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec ";
  const std::vector<std::string_view> words = split(text, ' ');
  if (words.size() != 6 || words[2].size() != 3 || words[5] != "GMT") return std::nullopt;
  const size_t month = kMonths.find(words[2]);
  if (month % 4 != 0) return std::nullopt;
  return parse_timestamp(fmt::format("{}-{}-{}T{}Z", words[3], month / 4 + 1, words[1], words[4]));
}

// Azure percent-encodes a name that XML cannot hold.
std::string blob_name(std::string_view element) {
  constexpr std::string_view kEncoded = "<Name Encoded=\"true\">";
  const size_t at = element.find(kEncoded);
  if (at == std::string_view::npos) return xml_text(element, "Name");
  return percent_decode(xml_text(fmt::format("<Name>{}", element.substr(at + kEncoded.size())), "Name"));
}

// Uploads to one name share its uncommitted blocks, so their IDs begin with the writer's. Azure discards
// blocks that are not committed within a week.
class BlockUpload final : public PartUpload {
 public:
  BlockUpload(const Config& config, Location object) : config_(config), object_(std::move(object)) {}

  Task<Status> begin(Objects objects) override {
    checksum_ = STROM_CO_TRY(co_await objects.checksum_for("upload", object_));
    writer_ = objects.new_writer_id();
    co_return Status();
  }

  Task<Status> put(Objects objects, size_t index, Slice bytes, uint32_t crc32c) override {
    blocks_ = std::max(blocks_, index + 1);
    Request request =
        blob_put(config_, object_, co_await objects.payload(checksum_, std::move(bytes), crc32c),
                 "comp=block&blockid=" + percent_encode(block_id(index)));
    const Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    if (!response.succeeded()) co_return objects.rejected("upload", object_, response);
    co_return Status();
  }

  Task<Status> complete(Objects objects) override {
    std::string list = R"(<?xml version="1.0" encoding="utf-8"?><BlockList>)";
    for (size_t index = 0; index < blocks_; ++index)
      list += fmt::format("<Latest>{}</Latest>", block_id(index));
    Request request = blob_request(config_, "PUT", object_, "comp=blocklist");
    request.headers["content-type"] = "application/xml";
    request.headers[kBlobWriterHeader] = writer_;
    request.body = Slice::own(list + "</BlockList>");
    const Response response = STROM_CO_TRY(co_await objects.send("upload", object_, std::move(request)));
    // An earlier attempt may have committed it.
    if (response.succeeded() || STROM_CO_TRY(co_await objects.is_written_by(object_, writer_)))
      co_return Status();
    co_return objects.rejected("upload", object_, response);
  }

  Task<void> abort(Objects /*objects*/) override { co_return; }

 private:
  std::string block_id(size_t index) const {
    return auth::to_base64(fmt::format("{}-{:06}", writer_, index));
  }

  const Config& config_;
  const Location object_;
  Checksum checksum_ = Checksum::kMd5;
  std::string writer_;
  size_t blocks_ = 0;
};

class AzureProtocol final : public Protocol {
 public:
  AzureProtocol(async::Runtime& runtime, const Config& config) : runtime_(runtime), config_(config) {}

  std::span<const Checksum> checksums() const override { return kBlobChecksums; }
  std::string_view condition() const override { return "If-None-Match"; }
  bool has_directories() const override { return true; }
  uint64_t part_bytes(uint64_t size) const override {
    return std::max(config_.part_bytes, size / kMaxParts + 1);
  }

  Request put(const Location& object, Payload payload, const std::string& writer) const override {
    Request request = blob_put(config_, object, std::move(payload));
    request.headers["x-ms-blob-type"] = "BlockBlob";
    if (!writer.empty()) request.headers.insert({{kBlobWriterHeader, writer}, {"if-none-match", "*"}});
    return request;
  }

  Request get(const Location& object, const std::string& version) const override {
    Request request = blob_request(config_, "GET", object);
    if (!version.empty()) request.headers["if-match"] = version;
    return request;
  }

  Request inspect(const Location& object) const override { return blob_request(config_, "HEAD", object); }
  Request remove(const Location& object) const override { return blob_request(config_, "DELETE", object); }

  Request list(const Location& directory, const ListQuery& query) const override {
    std::string text = "restype=container&comp=list&include=metadata";
    if (!directory.key.empty()) text += "&prefix=" + percent_encode(directory.prefix());
    if (!query.recursive) text += "&delimiter=%2F";
    if (!query.token.empty()) text += "&marker=" + percent_encode(query.token);
    if (config_.page_files > 0) text += fmt::format("&maxresults={}", config_.page_files);
    return blob_request(config_, "GET", directory.with_key(""), text);
  }

  std::unique_ptr<PartUpload> upload(Location object, async::EventLoop& /*loop*/) const override {
    return std::make_unique<BlockUpload>(config_, std::move(object));
  }

  Status authorize(Request& request, const Location& bucket, Credentials credentials) const override {
    std::string account = container_of(bucket).account;
    const AzureLogin& login = config_.azure_login(account);
    std::string key;
    if (!credentials.session_token.empty()) {
      request.headers["authorization"] = "Bearer " + credentials.session_token;
    } else if (!login.sas_token.empty()) {
      request.target += (request.target.contains('?') ? "&" : "?") + login.sas_token;
    } else if (!login.account_key.empty()) {
      key = login.account_key;
    } else {
      return Error{ErrorCode::kStorage, no_azure_login(account).message, Cause::kCredentials};
    }
    request.sign = [&runtime = runtime_, account = std::move(account),
                    key = std::move(key)](Request& attempt) {
      attempt.headers["x-ms-date"] =
          fmt::format("{:%a, %d %b %Y %H:%M:%S} GMT", fmt::gmtime(runtime.clock().wall_ms() / 1000));
      if (key.empty()) return;
      const std::string signature = auth::hmac(auth::Hash::kSha256, key, shared_key_text(attempt, account));
      attempt.headers["authorization"] = fmt::format("SharedKey {}:{}", account, auth::to_base64(signature));
    };
    return {};
  }

  Absence absence(const Response& response) const override {
    const std::string code = response.status == 404 ? error_code_of(response) : std::string();
    if (code == "BlobNotFound") return Absence::kObject;
    return code == "ContainerNotFound" || code == "ResourceNotFound" ? Absence::kBucket : Absence::kNone;
  }

  bool is_conflict(const Response& response) const override {
    const std::string code = response.succeeded() ? std::string() : error_code_of(response);
    return code == "BlobAlreadyExists" || code == "ConditionNotMet";
  }

  std::string writer_of(const Response& response) const override {
    return response.header(kBlobWriterHeader);
  }
  Result<Listing> listing_of(const Response& response) const override {
    return parse_blob_listing(as_text(response.body));
  }

 private:
  async::Runtime& runtime_;
  const Config& config_;
};

}  // namespace

Result<Listing> parse_blob_listing(std::string_view xml) {
  Error invalid{ErrorCode::kStorage, "the response is not a valid container listing"};
  if (!xml.contains("</EnumerationResults>")) return invalid;
  Listing listing{.next_token = xml_text(xml, "NextMarker")};
  for (const std::string_view blob : xml_elements(xml, "Blob")) {
    // Hadoop marks a directory with that metadata also where the namespace is flat.
    ListedObject object{.key = blob_name(blob),
                        .is_directory = xml_text(blob, "ResourceType") == "directory" ||
                                        xml_text(blob, "hdi_isfolder") == "true"};
    const auto size = parse_integer<uint64_t>(xml_text(blob, "Content-Length"));
    const auto modified = parse_http_date(xml_text(blob, "Last-Modified"));
    if (object.key.empty() || (!object.is_directory && (!size || !modified))) return invalid;
    object.size = size.value_or(0);
    object.modified_ms = modified.value_or(0);
    if (const std::string etag = xml_text(blob, "Etag"); !etag.empty())
      object.etag_hash = std::hash<std::string>()(etag);
    listing.objects.push_back(std::move(object));
  }
  for (const std::string_view prefix : xml_elements(xml, "BlobPrefix"))
    listing.prefixes.push_back(blob_name(prefix));
  return listing;
}

std::unique_ptr<Protocol> make_azure_protocol(async::Runtime& runtime, const Config& config) {
  return std::make_unique<AzureProtocol>(runtime, config);
}

}  // namespace strom::objectstore

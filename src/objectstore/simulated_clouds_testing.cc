// The protocols of Azure and GCS in SimulatedStore.
#include <fmt/chrono.h>

#include "base/crc32c.h"
#include "base/parse_integer.h"
#include "json/object.h"
#include "objectstore/responses.h"
#include "objectstore/simulated_store_testing.h"

namespace strom::objectstore {

Response SimulatedStore::handle_azure(const Request& request, const std::string& path, Query query) {
  constexpr std::string_view kContainer = "/account/bucket/";
  if (!has_bucket || !(path + "/").starts_with(kContainer)) return error(404, "ContainerNotFound");
  if (query["comp"] == "list") return list_azure(std::move(query));
  const std::string key = path.substr(kContainer.size());
  if (request.method == "PUT") return put_azure(key, request, std::move(query));
  const auto found = objects_.find(key);
  if (found == objects_.end()) return error(404, "BlobNotFound");
  if (request.method != "DELETE") return get(found->second, request, header(request, "if-match"));
  const auto below = objects_.lower_bound(key + "/");
  if (found->second.is_directory && below != objects_.end() && below->first.starts_with(key + "/"))
    return error(409, "DirectoryIsNotEmpty");
  objects_.erase(found);
  return {.status = 202};
}

Response SimulatedStore::put_azure(const std::string& key, const Request& request, Query query) {
  const ByteView body = request.body.view();
  if (is_corrupt(Checksum::kMd5, header(request, "content-md5"), body)) return error(400, "Md5Mismatch");
  if (is_corrupt(Checksum::kCrc64, header(request, "x-ms-content-crc64"), body))
    return error(400, "Crc64Mismatch");
  Buffer bytes(body.begin(), body.end());
  if (query["comp"] == "block") {
    blocks_[key][query["blockid"]] = std::move(bytes);
    return {.status = 201};
  }
  if (query["comp"] == "blocklist") {
    bytes.clear();
    for (const std::string_view id : xml_elements(as_text(body), "Latest")) {
      if (!blocks_[key].contains(std::string(id))) return error(400, "InvalidBlockList");
      append(bytes, blocks_[key][std::string(id)]);
    }
  } else if (header(request, "if-none-match") == "*") {
    if (auto refusal = refuse_create(key)) return *std::move(refusal);
  }
  blocks_.erase(key);
  store(key, std::move(bytes), header(request, "x-ms-meta-strom_writer"));
  return {.status = 201};
}

Response SimulatedStore::list_azure(Query query) const {
  const Page found = page(query["prefix"], query.contains("delimiter"), query["marker"], query["maxresults"]);
  std::string body = R"(<EnumerationResults ContainerName="bucket"><Blobs>)";
  for (const std::string& prefix : found.prefixes)
    body += fmt::format("<BlobPrefix><Name>{}</Name></BlobPrefix>", xml_escape(prefix));
  for (const std::string& key : found.keys) {
    const Object& object = objects_.at(key);
    body += fmt::format(
        "<Blob><Name>{}</Name><Properties><Last-Modified>{:%a, %d %b %Y %H:%M:%S} GMT</Last-Modified>"
        "<Content-Length>{}</Content-Length>{}</Properties></Blob>",
        xml_escape(key), fmt::gmtime(object.modified_ms / 1000), object.bytes.size(),
        object.is_directory ? "<ResourceType>directory</ResourceType>" : "");
  }
  return text(200, fmt::format("{}</Blobs><NextMarker>{}</NextMarker></EnumerationResults>", body,
                               xml_escape(found.last)));
}

// As GCS does, it returns the same error for a missing bucket and a missing object.
Response SimulatedStore::handle_gcs(const Request& request, const std::string& path, Query query) {
  constexpr std::string_view kObjects = "/storage/v1/b/bucket/o";
  const size_t at = path.find(kObjects);
  if (!has_bucket || at == std::string::npos) return error(404, "notFound");
  if (query.contains("upload_id")) return resume_gcs(request, query["upload_id"]);
  if (path.starts_with("/upload/")) return put_gcs(request, std::move(query));
  if (path == kObjects) return list_gcs(std::move(query));
  const auto found = objects_.find(path.substr(at + kObjects.size() + 1));
  if (found == objects_.end()) return error(404, "notFound");
  if (query["alt"] == "media") return get(found->second, request, query["ifGenerationMatch"]);
  if (request.method == "GET") return text(200, gcs_resource(found->first));
  objects_.erase(found);
  return {.status = 204};
}

std::string SimulatedStore::gcs_resource(const std::string& key) const {
  const Object& object = objects_.at(key);
  json::Sorted resource{{"name", key},
                        {"size", std::to_string(object.bytes.size())},
                        {"generation", object.version},
                        {"updated", timestamp(object.modified_ms)},
                        {"crc32c", checksum_header(crc32c(object.bytes))}};
  resource["metadata"]["strom-writer"] = object.writer;
  return json::print(resource);
}

Response SimulatedStore::list_gcs(Query query) const {
  const Page found =
      page(query["prefix"], query.contains("delimiter"), query["pageToken"], query["maxResults"]);
  json::Sorted body{{"kind", "storage#objects"}};
  if (!found.last.empty()) body["nextPageToken"] = found.last;
  if (!found.prefixes.empty()) body["prefixes"] = found.prefixes;
  for (const std::string& key : found.keys) {
    if (key >= query["startOffset"]) body["items"].push_back(json::parse_or_null(gcs_resource(key)));
  }
  return text(200, json::print(body));
}

Response SimulatedStore::put_gcs(const Request& request, Query query) {
  const bool is_resumable = query["uploadType"] == "resumable";
  const std::string_view head =
      is_resumable ? as_text(request.body.view()) : std::string_view(request.body_prefix);
  const json::Sorted resource =
      json::parse_or_null(head.substr(head.find('{'), head.rfind('}') - head.find('{') + 1));
  const std::string key = json::text_member(resource, "name");
  std::string writer = json::text_member(json::member(resource, "metadata"), "strom-writer");
  if (is_resumable) {
    const std::string id = std::to_string(++next_id_);
    uploads_[id] = {.key = key, .writer = std::move(writer)};
    return {
        .status = 200,
        .headers = {{"location", "https://elsewhere.invalid/upload/storage/v1/b/bucket/o?upload_id=" + id}}};
  }
  const ByteView body = request.body.view();
  if (is_corrupt(Checksum::kCrc32c, json::text_member(resource, "crc32c"), body))
    return error(400, "invalid");
  if (query["ifGenerationMatch"] == "0") {
    if (auto refusal = refuse_create(key)) return *std::move(refusal);
  }
  store(key, Buffer(body.begin(), body.end()), std::move(writer));
  return text(200, gcs_resource(key));
}

// Bytes that the session has already are ignored.
Response SimulatedStore::resume_gcs(const Request& request, const std::string& id) {
  const auto upload = uploads_.find(id);
  if (upload == uploads_.end()) return error(404, "notFound");
  if (request.method == "DELETE") {
    uploads_.erase(upload);
    return {.status = 499};
  }
  Buffer& bytes = upload->second.parts[0];
  const std::string range = header(request, "content-range");
  const size_t first = request.body.empty() ? bytes.size() : std::stoull(range.substr(range.find(' ') + 1));
  if (first > bytes.size()) return error(400, "invalid");
  ByteView fresh = request.body.view().subspan(std::min(bytes.size() - first, request.body.size()));
  if (is_stingy && fresh.size() > size_t{256} << 10) fresh = fresh.first(fresh.size() / 2);
  append(bytes, fresh);
  if (parse_integer<size_t>(std::string_view(range).substr(range.find('/') + 1)) != bytes.size())
    return {.status = 308, .headers = {{"range", fmt::format("bytes=0-{}", bytes.size() - 1)}}};
  const std::string hash = header(request, "x-goog-hash");
  if (is_corrupt(Checksum::kCrc32c, hash.substr(hash.find('=') + 1), bytes)) return error(400, "invalid");
  const std::string key = upload->second.key;
  store(key, std::move(bytes), upload->second.writer);
  uploads_.erase(upload);
  return text(200, gcs_resource(key));
}

}  // namespace strom::objectstore

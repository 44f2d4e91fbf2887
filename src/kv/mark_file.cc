#include "kv/mark_file.h"

#include "base/crc32c.h"
#include "json/json.h"

namespace strom::kv {
namespace {

using Json = nlohmann::json;

constexpr int kVersion = 1;
// Of the text before the member, which is the last one.
constexpr std::string_view kChecksum = R"(,"crc32c":)";

Error malformed(std::string_view expected) {
  return make_error(ErrorCode::kCorruptRecord, "corrupt mark file: expected {}", expected);
}

Result<int64_t> number(const Json& object, const char* key, int64_t low) {
  const auto found = object.find(key);
  if (found == object.end() || !found->is_number_integer() || found->get<int64_t>() < low)
    return malformed(fmt::format("a number '{}' of at least {}", key, low));
  return found->get<int64_t>();
}

Result<IdRange> parse_ids(const Json& object) {
  if (!object.is_object()) return malformed("an object 'ids'");
  const int64_t column = STROM_TRY(number(object, "column_id", 0));
  const int64_t next = STROM_TRY(number(object, "next", INT64_MIN));
  return IdRange{static_cast<int32_t>(column), next, STROM_TRY(number(object, "end", next))};
}

Result<ManifestPrefix> parse_manifest_prefix(const Json& object) {
  if (!object.is_object()) return malformed("an object 'manifest'");
  return ManifestPrefix{static_cast<uint64_t>(STROM_TRY(number(object, "number", 1))),
                        static_cast<uint64_t>(STROM_TRY(number(object, "size", 0))),
                        static_cast<uint32_t>(STROM_TRY(number(object, "checksum", 0)))};
}

Result<FileMarks> parse_marks(std::string_view json) {
  const size_t end = json.rfind(kChecksum);
  const Json document = json::parse_or_null(json);
  if (end == std::string_view::npos || !document.is_object()) return malformed("a JSON object");
  const int64_t checksum = crc32c(as_bytes(json.substr(0, end)));
  if (STROM_TRY(number(document, "crc32c", 0)) != checksum)
    return malformed(fmt::format("the checksum {}", checksum));
  if (STROM_TRY(number(document, "version", 0)) != kVersion)
    return malformed(fmt::format("version {}", kVersion));
  if (const auto damage = document.find("damage"); damage != document.end() && damage->is_string())
    return make_error(ErrorCode::kCorruptRecord, "{}", damage->get_ref<const std::string&>());

  FileMarks marks;
  marks.holds.applied = model::Offset(STROM_TRY(number(document, "applied", 0)));
  marks.may_hold = model::Offset(STROM_TRY(number(document, "may_hold", marks.holds.applied.value)));
  if (document.contains("last_file"))
    marks.last_file = static_cast<uint64_t>(STROM_TRY(number(document, "last_file", 0)));
  if (document.contains("manifest")) marks.manifest = STROM_TRY(parse_manifest_prefix(document["manifest"]));
  marks.holds.row_count.reset();
  if (document.contains("row_count")) marks.holds.row_count = STROM_TRY(number(document, "row_count", 0));
  if (document.contains("ids")) marks.holds.ids = STROM_TRY(parse_ids(document["ids"]));
  if (document.contains("widened_to")) {
    const int64_t schema = STROM_TRY(number(document, "widened_to", 1));
    if (schema > INT32_MAX) return malformed("a schema ID 'widened_to'");
    marks.holds.widened_to = model::SchemaId(static_cast<int32_t>(schema));
  }
  if (document.contains("purged"))
    marks.holds.purged = model::Timestamp(STROM_TRY(number(document, "purged", 0)));
  return marks;
}

}  // namespace

Result<FileMarks> MarkFile::read() const {
  auto content = disk_->read_file(path_);
  if (!content.ok()) return make_error(ErrorCode::kKvStorage, "{}", content.error().message);
  return parse_marks(as_text(*content));
}

Status MarkFile::write(const FileMarks& marks) const {
  std::string json = fmt::format(R"({{"version":{},"applied":{},"may_hold":{},"last_file":{})", kVersion,
                                 marks.holds.applied, marks.may_hold, marks.last_file);
  if (const ManifestPrefix& manifest = marks.manifest; manifest.number != 0) {
    json += fmt::format(R"(,"manifest":{{"number":{},"size":{},"checksum":{}}})", manifest.number,
                        manifest.size, manifest.crc32c);
  }
  if (marks.holds.row_count) json += fmt::format(R"(,"row_count":{})", *marks.holds.row_count);
  if (const auto& ids = marks.holds.ids) {
    json +=
        fmt::format(R"(,"ids":{{"column_id":{},"next":{},"end":{}}})", ids->column_id, ids->next, ids->end);
  }
  if (marks.holds.widened_to > model::SchemaId(1))
    json += fmt::format(R"(,"widened_to":{})", marks.holds.widened_to);
  if (marks.holds.purged > model::kNoTimestamp)
    json += fmt::format(R"(,"purged":{})", marks.holds.purged.value);
  return replace(std::move(json));
}

Status MarkFile::write_damage(std::string_view reason) const {
  const Json text = reason;
  return replace(fmt::format(R"({{"version":{},"damage":{})", kVersion, json::print(text)));
}

Status MarkFile::replace(std::string json) const {
  json += fmt::format("{}{}}}\n", kChecksum, crc32c(as_bytes(json)));
  const Status written = disk_->replace_file(path_, as_bytes(json));
  if (!written.ok()) return make_error(ErrorCode::kKvStorage, "{}", written.error().message);
  return {};
}

}  // namespace strom::kv

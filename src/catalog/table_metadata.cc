#include "catalog/table_metadata.h"

#include <map>
#include <set>

#include "auth/crypto.h"
#include "base/object_stores.h"
#include "base/options_dynamic.h"
#include "json/object.h"

namespace strom::catalog {

namespace {

using Document = json::Sorted;
using json::member;
using json::text_member;

constexpr int kMaxMetadataDepth = 512;

std::optional<int64_t> integer_member(const Document& object, const char* name) {
  const Document& value = member(object, name);
  return value.is_number_integer() ? std::optional(value.get<int64_t>()) : std::nullopt;
}

// Returns false, and changes nothing, unless it is a tiering snapshot.
bool sight_tiering(const Document& snapshot, model::LakeSighting& seen) {
  const Document& summary = member(snapshot, "summary");
  if (text_member(summary, "commit-user") != "__fluss_lake_tiering" || !summary.contains("fluss-offsets"))
    return false;
  seen.snapshot = integer_member(snapshot, "snapshot-id");
  seen.offsets_path = text_member(summary, "fluss-offsets");
  if (summary.contains("strom.owner")) seen.owner = text_member(summary, "strom.owner");
  return true;
}

Result<model::LakeSighting> sight(const Document& document) {
  std::map<std::optional<int64_t>, const Document*> unvisited;
  for (const Document& snapshot : member(document, "snapshots")) {
    const auto id = integer_member(snapshot, "snapshot-id");
    if (!id || !unvisited.emplace(id, &snapshot).second)
      return Error{ErrorCode::kCorruptMessage, "a snapshot has no ID, or a duplicate one"};
  }
  const Document& properties = member(document, "properties");
  model::LakeSighting seen{.current = integer_member(document, "current-snapshot-id"),
                           .has_snapshots = !unvisited.empty(),
                           .owner = text_member(properties, "strom.owner")};
  if (seen.current == -1) seen.current.reset();
  // Some engines follow the branch and others the ID.
  const auto branch = integer_member(member(member(document, "refs"), "main"), "snapshot-id");
  if ((branch && branch != seen.current) || (seen.current && !unvisited.contains(seen.current)))
    return Error{ErrorCode::kCorruptMessage,
                 "the current snapshot is missing, or is not that of branch main"};
  std::optional<int64_t> next = seen.current;
  while (const auto entry = unvisited.extract(next)) {
    const Document& snapshot = *entry.mapped();
    if (sight_tiering(snapshot, seen)) return seen;
    next = integer_member(snapshot, "parent-snapshot-id");
    // Some engines erase the ID of an expired parent.
    seen.whole_history = !next && integer_member(snapshot, "sequence-number").value_or(0) <= 1;
  }
  const Document last = json::parse_or_null(text_member(properties, "strom.last-commit"));
  if (next && integer_member(last, "snapshot-id") == next) sight_tiering(last, seen);
  return seen;
}

// The first release copied secret table properties into lake tables.
void remove_secret_properties(Document& document) {
  if (!member(document, "properties").is_object()) return;
  std::erase_if(document["properties"].get_ref<Document::object_t&>(), [](const auto& entry) {
    constexpr std::string_view kCopied = "fluss.";
    const std::string& key = entry.first;
    return is_secret_property(key.starts_with(kCopied) ? key.substr(kCopied.size()) : "iceberg." + key,
                              entry.second.is_string() ? entry.second.template get<std::string>() : "");
  });
}

void keep_referenced_snapshots(Document& document, std::optional<int64_t> current) {
  if (!member(document, "snapshots").is_array()) return;
  std::set<std::optional<int64_t>> referenced{current};
  for (const Document& ref : member(document, "refs")) referenced.insert(integer_member(ref, "snapshot-id"));
  std::erase_if(document["snapshots"].get_ref<Document::array_t&>(), [&](const Document& snapshot) {
    return !referenced.contains(integer_member(snapshot, "snapshot-id"));
  });
}

std::string comparable_directory(std::string_view given) {
  const std::string canonical = canonical_uri(given);
  std::string_view path = canonical;
  std::string normal;
  if (path.starts_with("s3n:")) normal = "s3:";
  if (!normal.empty() || path.starts_with("file:")) path.remove_prefix(path.find(':') + 1);
  for (const char c : path) {
    if (c != '/' || !normal.ends_with('/')) normal += c;
  }
  return normal.ends_with('/') ? normal : normal + '/';
}

}  // namespace

Result<TableMetadata> parse_table_metadata(std::string_view text, Snapshots snapshots) {
  Document document;
  const auto error = json::parse_into(document, text, {.max_depth = kMaxMetadataDepth});
  if (error && error->kind == json::ParseError::Kind::kTooDeep)
    return make_error(ErrorCode::kCorruptMessage, "it is nested deeper than {} levels", kMaxMetadataDepth);
  TableMetadata metadata;
  metadata.uuid = text_member(document, "table-uuid");
  metadata.location = text_member(document, "location");
  if (!integer_member(document, "format-version") || metadata.location.empty())
    return Error{ErrorCode::kCorruptMessage, "expected a JSON object with format-version and location"};
  metadata.sighting = STROM_TRY(sight(document));
  for (const char* key :
       {"write.data.path", "write.metadata.path", "write.object-storage.path", "write.folder-storage.path"}) {
    std::string path = text_member(member(document, "properties"), key);
    if (!path.empty()) metadata.write_paths.push_back(std::move(path));
  }
  // ClickHouse needs a scheme. Readers find files by their absolute paths, not by this location.
  if (const std::string local = comparable_directory(metadata.location); local.starts_with('/'))
    document["location"] = "file://" + local.substr(0, local.size() - 1);
  remove_secret_properties(document);
  if (snapshots == Snapshots::kReferenced) keep_referenced_snapshots(document, metadata.sighting.current);
  metadata.json = json::print(document);
  metadata.digest = auth::digest(auth::Hash::kSha256, metadata.json);
  return metadata;
}

bool is_in_directory(std::string_view path, std::string_view directory) {
  return comparable_directory(path).starts_with(comparable_directory(directory));
}

}  // namespace strom::catalog

#include "backup_copy/checkpoint.h"

#include <algorithm>

#include "base/strings.h"
#include "json/object.h"

namespace strom::backup_copy {

namespace {

constexpr int64_t kCheckpointVersion = 1;
constexpr std::string_view kHeaderNode = "/strom/copy";
constexpr json::Range kNotNegative{.min = 0};

using Document = json::BasicObject<json::Sorted>;

// Paths are percent-encoded, because JSON cannot hold every byte of a file name.
std::string escaped(std::string_view path) { return percent_encode(path, "-._~/:=$"); }

json::Sorted escaped_all(const std::vector<std::string>& paths) {
  json::Sorted array = json::Sorted::array();
  for (const std::string& path : paths) array.push_back(escaped(path));
  return array;
}

std::vector<std::string> unescaped_all(std::vector<std::string> paths) {
  for (std::string& path : paths) path = percent_decode(path);
  return paths;
}

json::Sorted files_to_json(const std::vector<File>& files) {
  json::Sorted array = json::Sorted::array();
  for (const File& file : files) {
    array.push_back({{"path", escaped(file.path)},
                     {"object", escaped(file.object)},
                     {"size", file.content.size},
                     {"crc32c", file.content.crc32c},
                     {"version", file.version}});
  }
  return array;
}

bool stays_below(std::string_view path) {
  return !path.empty() && !path.contains('\0') && !fmt::format("/{}/", path).contains("/../");
}

// Expiry compares names, and deletes whole directories, so an object has one spelling and one depth.
bool is_object_name(std::string_view name) {
  const std::string closed = fmt::format("{}/", name);
  return stays_below(name) && name.starts_with("files/") && std::ranges::count(name, '/') == 2 &&
         !closed.contains("//") && !closed.contains("/./");
}

std::vector<File> files_in(const Document& parent) {
  std::vector<File> files;
  for (const Document& entry : parent.objects("files")) {
    File file{.path = percent_decode(entry.text("path")),
              .object = percent_decode(entry.text("object")),
              .content = {.size = static_cast<uint64_t>(entry.int64("size", kNotNegative)),
                          .crc32c = static_cast<uint32_t>(entry.int64("crc32c", {0, UINT32_MAX}))},
              .version = entry.int64("version")};
    if (!stays_below(file.path)) entry.reject("path", "expected a path without `..`");
    if (!is_object_name(file.object)) entry.reject("object", "expected files/RUN/NUMBER");
    files.push_back(std::move(file));
  }
  return files;
}

std::string table_to_json(const TableCopy& table) {
  json::Sorted document{{"database", table.path.database},
                        {"table", table.path.table},
                        {"table_id", table.id.value},
                        {"files", files_to_json(table.files)}};
  if (table.lake) {
    document["lake"] = {{"format", table.lake->format == model::LakeFormat::kIceberg ? "iceberg" : "paimon"},
                        {"location", escaped(table.lake->location)},
                        {"snapshot_id", table.lake->snapshot_id},
                        {"details", escaped(table.lake->details)},
                        {"files", files_to_json(table.lake->files)}};
  }
  return json::print(document);
}

LakeCopy lake_in(const Document& lake) {
  const std::string format = lake.text("format");
  if (format != "iceberg" && format != "paimon") lake.reject("format", "expected iceberg or paimon");
  return {.format = format == "iceberg" ? model::LakeFormat::kIceberg : model::LakeFormat::kPaimon,
          .location = percent_decode(lake.text("location")),
          .snapshot_id = lake.int64("snapshot_id"),
          .details = percent_decode(lake.text("details")),
          .files = files_in(lake)};
}

Result<TableCopy> parse_table_copy(std::string_view text, const Checkpoint& checkpoint) {
  const json::Sorted parsed = STROM_TRY(json::parse(text));
  Status status;
  const Document document(parsed, status);
  TableCopy table{.path = {document.text("database"), document.text("table")},
                  .id = model::TableId(document.int64("table_id", kNotNegative)),
                  .files = files_in(document),
                  .lake = std::nullopt};
  if (document.has("lake")) table.lake = lake_in(document.object("lake"));
  if (model::invalid_name_reason(table.path.database) ||
      model::invalid_name_reason(model::public_name(table.path.table)))
    document.reject("table", "invalid name");
  if (!std::ranges::all_of(table.files,
                           [&](const File& one) { return !!checkpoint.relative_path(one.path); }))
    document.reject("files", "a file is outside the remote directories");
  STROM_TRY(status);
  return table;
}

// Returns the number of tables.
Result<int64_t> parse_checkpoint_header(std::string_view text, Checkpoint& checkpoint) {
  const json::Sorted parsed = STROM_TRY(json::parse(text));
  Status status;
  const Document header(parsed, status);
  if (const int64_t version = header.int64("version", {.min = 1}); version > kCheckpointVersion) {
    return make_error(ErrorCode::kUnsupportedVersion,
                      "it has format version {}, expected {}; use a later release of Strom", version,
                      kCheckpointVersion);
  }
  checkpoint.cluster = header.text("cluster");
  checkpoint.time = model::Timestamp(header.int64("time", kNotNegative));
  checkpoint.recovery_point = model::Timestamp(header.int64("recovery_point"));
  checkpoint.roots = unescaped_all(header.texts("roots"));
  checkpoint.backup_dir = percent_decode(header.text("backup_dir"));
  checkpoint.warehouses = unescaped_all(header.texts("warehouses"));
  checkpoint.files = files_in(header);
  const int64_t tables = header.int64("tables", kNotNegative);
  STROM_TRY(status);
  return tables;
}

}  // namespace

bool is_within(std::string_view path, std::string_view directory) {
  if (directory.ends_with('/')) directory.remove_suffix(1);
  return path.starts_with(directory) && (path.size() == directory.size() || path[directory.size()] == '/');
}

const TableCopy* Checkpoint::find_table(const model::TablePath& path) const {
  const auto found = std::ranges::find(tables, path, &TableCopy::path);
  return found == tables.end() ? nullptr : &*found;
}

std::vector<const File*> Checkpoint::all_files() const {
  std::vector<const File*> all;
  const auto add = [&all](const std::vector<File>& more) {
    for (const File& file : more) all.push_back(&file);
  };
  add(files);
  for (const TableCopy& table : tables) {
    add(table.files);
    if (table.lake) add(table.lake->files);
  }
  return all;
}

std::optional<std::string> Checkpoint::relative_path(std::string_view path) const {
  std::optional<std::string> shortest;
  for (const std::string& root : roots) {
    if (path.size() <= root.size() || !is_within(path, root)) continue;
    const std::string_view rest = path.substr(root.size() + (root.ends_with('/') ? 0 : 1));
    if (!shortest || rest.size() < shortest->size()) shortest = rest;
  }
  return shortest;
}

Buffer Checkpoint::encode() const {
  Nodes all = nodes;
  all[std::string(kHeaderNode)] = json::print(json::Sorted{{"version", kCheckpointVersion},
                                                           {"cluster", cluster},
                                                           {"time", time.value},
                                                           {"recovery_point", recovery_point.value},
                                                           {"roots", escaped_all(roots)},
                                                           {"backup_dir", escaped(backup_dir)},
                                                           {"warehouses", escaped_all(warehouses)},
                                                           {"files", files_to_json(files)},
                                                           {"tables", tables.size()}});
  for (const TableCopy& table : tables)
    all[fmt::format("{}/{}", kHeaderNode, table.id.value)] = table_to_json(table);
  return encode_archive(all);
}

Result<Checkpoint> Checkpoint::parse(ByteView bytes) {
  Checkpoint checkpoint;
  Nodes& nodes = checkpoint.nodes;
  nodes = STROM_TRY(parse_archive(bytes));
  const std::string header(kHeaderNode);
  const int64_t count = STROM_TRY(parse_checkpoint_header(data_of(nodes, header), checkpoint));
  for (auto node = nodes.lower_bound(header + "/"); node != nodes.lower_bound(header + "0"); ++node) {
    TableCopy table = STROM_TRY(parse_table_copy(std::exchange(node->second, {}), checkpoint));
    if (node->first != fmt::format("{}/{}", header, table.id.value))
      return make_error(ErrorCode::kCorruptRecord, "table {} is listed under another ID", table.id.value);
    checkpoint.tables.push_back(std::move(table));
  }
  if (std::ssize(checkpoint.tables) != count)
    return make_error(ErrorCode::kCorruptRecord, "it has {} tables, expected {}", checkpoint.tables.size(),
                      count);
  std::ranges::sort(checkpoint.tables, {}, &TableCopy::id);
  erase_subtree(nodes, header);
  return checkpoint;
}

}  // namespace strom::backup_copy

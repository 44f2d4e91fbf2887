#include "model/lake_table_node.h"

#include <algorithm>
#include <set>

#include <nlohmann/json.hpp>

#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kLakeNodeError = ErrorCode::kUnknownServerError;
constexpr std::string_view kLakeNodeName = "lake table node";

Result<const Json*> lake_node_array(const JsonObject& object, std::string_view name) {
  const Json* array = STROM_TRY(object.get(name));
  if (array->is_array()) return array;
  return make_error(kLakeNodeError, "{}: expected '{}' to be an array", kLakeNodeName, name);
}

Result<LakeTableNode> parse_inline_lake_node(const JsonObject& object) {
  LakeTableNode node{{{STROM_TRY(object.int64("snapshot_id")), "", ""}}};
  const TableId table(STROM_TRY(object.int64("table_id")));
  for (const Json& json : *STROM_TRY(lake_node_array(object, "buckets"))) {
    const JsonObject entry(json, kLakeNodeError, kLakeNodeName);
    TableBucket bucket{table, std::nullopt, BucketId(STROM_TRY(entry.int32("bucket_id")))};
    if (const auto id = STROM_TRY(entry.optional_int64("partition_id"))) bucket.partition = PartitionId(*id);
    const int64_t offset = STROM_TRY(entry.optional_int64("log_end_offset")).value_or(-1);
    if (offset >= 0) node.inline_offsets[bucket] = Offset(offset);
  }
  return node;
}

std::set<std::string> lake_node_files(const LakeTableNode& node) {
  std::set<std::string> files;
  for (const LakeSnapshotEntry& entry : node.snapshots) {
    files.insert(entry.tiered_file);
    files.insert(entry.readable_file.value_or(""));
  }
  files.erase("");
  return files;
}

}  // namespace

const LakeSnapshotEntry* LakeTableNode::latest_readable() const {
  const auto found = std::find_if(snapshots.rbegin(), snapshots.rend(),
                                  [](const auto& entry) { return entry.readable_file.has_value(); });
  return found == snapshots.rend() ? nullptr : &*found;
}

const LakeSnapshotEntry* LakeTableNode::find(int64_t id) const {
  const auto found =
      std::find_if(snapshots.rbegin(), snapshots.rend(), [id](const auto& entry) { return entry.id == id; });
  return found == snapshots.rend() ? nullptr : &*found;
}

LakeTableNode LakeTableNode::with(LakeSnapshotEntry entry, std::optional<int64_t> earliest_to_keep,
                                  Timestamp now) const {
  LakeTableNode all{snapshots};
  std::erase_if(all.snapshots, [](const auto& old) { return old.tiered_file.empty(); });
  all.snapshots.push_back(std::move(entry));
  size_t first = all.snapshots.size() - 1;
  if (earliest_to_keep) {
    const auto found = std::ranges::find(all.snapshots, *earliest_to_keep, &LakeSnapshotEntry::id);
    first = found == all.snapshots.end() ? 0 : static_cast<size_t>(found - all.snapshots.begin());
  }
  const LakeSnapshotEntry* readable = all.latest_readable();
  LakeTableNode next{.commit_time = now};
  size_t bytes = 0;
  for (size_t i = all.snapshots.size(); i-- > 0;) {
    const LakeSnapshotEntry& one = all.snapshots[i];
    bytes += one.tiered_file.size() + one.readable_file.value_or("").size();
    const bool fits = next.snapshots.size() + 1 < kMaxSnapshots && bytes <= kMaxPathBytes;
    if (next.snapshots.empty() || &one == readable || (i >= first && fits)) next.snapshots.push_back(one);
  }
  std::ranges::reverse(next.snapshots);
  return next;
}

std::vector<std::string> LakeTableNode::files_dropped_by(const LakeTableNode& next) const {
  std::vector<std::string> dropped;
  std::ranges::set_difference(lake_node_files(*this), lake_node_files(next), std::back_inserter(dropped));
  return dropped;
}

std::string LakeTableNode::to_json() const {
  Json list = Json::array();
  for (const LakeSnapshotEntry& entry : snapshots) {
    list.push_back(Json{{"snapshot_id", entry.id}, {"tiered_offsets", entry.tiered_file}});
    if (entry.readable_file) list.back()["readable_offsets"] = *entry.readable_file;
  }
  Json json{{"version", 2}, {"lake_snapshots", std::move(list)}};
  if (commit_time) json[kOwnMember]["commit_time"] = commit_time->value;
  return dump_json(json);
}

Result<LakeTableNode> LakeTableNode::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, kLakeNodeError));
  const JsonObject object(json, kLakeNodeError, kLakeNodeName);
  if (STROM_TRY(object.int32("version")) == 1) return parse_inline_lake_node(object);
  LakeTableNode node;
  for (const Json& one : *STROM_TRY(lake_node_array(object, "lake_snapshots"))) {
    const JsonObject entry(one, kLakeNodeError, kLakeNodeName);
    LakeSnapshotEntry snapshot{STROM_TRY(entry.int64("snapshot_id")), ""};
    snapshot.tiered_file = STROM_TRY(entry.text("tiered_offsets"));
    snapshot.readable_file = STROM_TRY(entry.optional_text("readable_offsets"));
    if (snapshot.tiered_file.empty() || snapshot.readable_file == "")
      return make_error(kLakeNodeError, "{}: snapshot {} has an empty path", kLakeNodeName, snapshot.id);
    node.snapshots.push_back(std::move(snapshot));
  }
  if (const Json* own = object.find(kOwnMember)) {
    const auto time =
        STROM_TRY(JsonObject(*own, kLakeNodeError, kLakeNodeName).optional_int64("commit_time"));
    if (time) node.commit_time = Timestamp(*time);
  }
  return node;
}

std::string remote_paths::lake_table_dir(const TablePath& path, TableId id) {
  return fmt::format("lake/{}/{}-{}", path.database, path.table, id);
}

}  // namespace strom::model

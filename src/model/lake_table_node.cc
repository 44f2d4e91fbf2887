#include "model/lake_table_node.h"

#include <algorithm>
#include <set>

#include <nlohmann/json.hpp>

#include "model/json.h"
#include "model/lake_lineage.h"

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

Json inline_lake_node(const LakeTableNode& node) {
  Json json{{"version", 1},
            {"snapshot_id", node.snapshots.front().id},
            {"table_id", -1},
            {"buckets", Json::array()}};
  for (const auto& [bucket, offset] : node.inline_offsets) {
    Json entry{{"bucket_id", bucket.bucket.value}, {"log_end_offset", offset.value}};
    if (bucket.partition) entry["partition_id"] = bucket.partition->value;
    json["table_id"] = bucket.table.value;
    json["buckets"].push_back(std::move(entry));
  }
  return json;
}

Result<LakeTableNode> parse_listing_lake_node(const JsonObject& object) {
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

Result<PreparedRemoval> parse_prepared_removal(const JsonObject& object) {
  PreparedRemoval removal{.is_registered = object.find("registered") != nullptr};
  removal.id = STROM_TRY(object.int64("id"));
  removal.rows = STROM_TRY(object.int64("rows"));
  removal.number = STROM_TRY(object.int64("number"));
  removal.time = Timestamp(STROM_TRY(object.int64("time")));
  return removal;
}

Status parse_own_lake_members(const JsonObject& own, LakeTableNode& node) {
  if (const auto time = STROM_TRY(own.optional_int64("commit_time"))) node.commit_time = Timestamp(*time);
  node.prepared_count = STROM_TRY(own.optional_int64("prepared_count")).value_or(0);
  node.lake_only_since = STROM_TRY(own.optional_int64("lake_only_since")).value_or(0);
  node.harmless_losses = STROM_TRY(own.optional_int64("harmless_losses")).value_or(0);
  node.refilled = STROM_TRY(own.optional_int64("refilled")).value_or(0);
  if (own.find("all_losses") != nullptr) node.may_lack_losses = false;
  node.holds_writes = own.find("holds_writes") != nullptr;
  node.is_foreign = own.find("foreign") != nullptr;
  node.awaits_name = own.find("awaits_name") != nullptr;
  node.is_shared = own.find("shared") != nullptr;
  if (const Json* removal = own.find("removal"))
    node.removal = STROM_TRY(parse_prepared_removal(JsonObject(*removal, kLakeNodeError, kLakeNodeName)));
  // Release 0.4 keeps only the latest removal, of whatever kind.
  if (const auto& removal = node.removal) {
    node.deleted = {STROM_TRY(own.optional_int64("deleted_rows")).value_or(removal->rows),
                    Timestamp(STROM_TRY(own.optional_int64("deleted_time")).value_or(removal->time.value)),
                    own.find("deleted_rows") == nullptr || own.find("deleted_earlier") != nullptr};
  }
  if (own.find("kept_partitions") != nullptr) {
    for (const Json& id : *STROM_TRY(lake_node_array(own, "kept_partitions"))) {
      if (!id.is_number_integer())
        return make_error(kLakeNodeError, "{}: invalid partition ID", kLakeNodeName);
      node.kept_partitions.emplace_back(id.get<int64_t>());
    }
  }
  if (own.find("prepared") == nullptr) return {};
  for (const Json& one : *STROM_TRY(lake_node_array(own, "prepared"))) {
    const JsonObject entry(one, kLakeNodeError, kLakeNodeName);
    PreparedOffsets file{STROM_TRY(entry.text("name"))};
    file.losses = STROM_TRY(entry.optional_int64("losses")).value_or(0);
    file.is_repair = entry.find("repair") != nullptr;
    file.removal_id = STROM_TRY(entry.optional_int64("removal")).value_or(0);
    file.removed_rows = STROM_TRY(entry.optional_int64("removed_rows")).value_or(0);
    file.completes_removal = entry.find("registered") != nullptr;
    file.drops_partitions = entry.find("drops") != nullptr;
    file.refill = STROM_TRY(entry.optional_int64("refill")).value_or(0);
    node.prepared.push_back(std::move(file));
  }
  return {};
}

Json own_lake_members(const LakeTableNode& node) {
  Json own = Json::object();
  if (node.commit_time) own["commit_time"] = node.commit_time->value;
  if (node.prepared_count != 0) own["prepared_count"] = node.prepared_count;
  if (node.lake_only_since != 0) own["lake_only_since"] = node.lake_only_since;
  if (node.harmless_losses != 0) own["harmless_losses"] = node.harmless_losses;
  if (node.latest() != nullptr && !node.may_lack_losses) own["all_losses"] = true;
  if (node.refilled != 0) own["refilled"] = node.refilled;
  if (node.holds_writes) own["holds_writes"] = true;
  if (node.is_foreign) own["foreign"] = true;
  if (node.awaits_name) own["awaits_name"] = true;
  if (node.is_shared) own["shared"] = true;
  for (const PartitionId id : node.kept_partitions) own["kept_partitions"].push_back(id.value);
  if (const std::optional<PreparedRemoval>& removal = node.removal) {
    own["removal"] = {{"id", removal->id},
                      {"rows", removal->rows},
                      {"number", removal->number},
                      {"time", removal->time.value}};
    if (removal->is_registered) own["removal"]["registered"] = true;
    own["deleted_rows"] = node.deleted.rows;
    own["deleted_time"] = node.deleted.time.value;
    if (node.deleted.may_lack_earlier) own["deleted_earlier"] = true;
  }
  for (const PreparedOffsets& file : node.prepared) {
    Json entry{{"name", file.name}};
    if (file.losses != 0) entry["losses"] = file.losses;
    if (file.is_repair) entry["repair"] = true;
    if (file.refill != 0) entry["refill"] = file.refill;
    if (file.removed_rows != 0) {
      entry["removal"] = file.removal_id;
      entry["removed_rows"] = file.removed_rows;
      if (file.completes_removal) entry["registered"] = true;
      if (file.drops_partitions) entry["drops"] = true;
    }
    own["prepared"].push_back(std::move(entry));
  }
  return own;
}

}  // namespace

const PreparedOffsets* LakeTableNode::find_prepared(std::string_view name) const {
  const auto found = std::ranges::find(prepared, name, &PreparedOffsets::name);
  return found == prepared.end() ? nullptr : &*found;
}

std::optional<int64_t> LakeTableNode::removed_rows(int64_t removal_id) const {
  if (removal && removal->id == removal_id && removal->is_registered) return removal->rows;
  for (const PreparedOffsets& file : prepared) {
    if (file.removal_id == removal_id && file.completes_removal) return file.removed_rows;
  }
  return std::nullopt;
}

void LakeTableNode::complete_removal(std::string_view name) {
  const auto file = std::ranges::find(prepared, name, &PreparedOffsets::name);
  if (!removal || file == prepared.end() || file->removed_rows == 0) return;
  if (!removed_rows(file->removal_id) && !file->drops_partitions && deleted.time != removal->time)
    deleted = {deleted.rows + file->removed_rows, removal->time, deleted.may_lack_earlier};
  file->completes_removal = true;
  removal =
      PreparedRemoval{file->removal_id, file->removed_rows, offsets_file_number(name), removal->time, true};
}

void LakeTableNode::add_loss(bool state_has_lake_changes) {
  const bool harmless = latest() == nullptr || (state_has_lake_changes && !may_outlive_state());
  prepared.push_back({.losses = losses() + 1});
  if (prepared.size() > kMaxPrepared) prepared.erase(prepared.begin());
  if (harmless) harmless_losses = losses();
}

void LakeTableNode::add_prepared(PreparedOffsets file) {
  ++prepared_count;
  prepared.push_back(std::move(file));
  if (prepared.size() > kMaxPrepared) prepared.erase(prepared.begin());
}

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
  LakeTableNode next = *this;
  next.snapshots.clear();
  next.inline_offsets.clear();
  next.commit_time = now;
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
  const bool is_inline = snapshots.size() == 1 && snapshots.front().tiered_file.empty();
  Json json = is_inline ? inline_lake_node(*this) : Json{{"version", 2}, {"lake_snapshots", std::move(list)}};
  if (Json own = own_lake_members(*this); !own.empty()) json[kOwnMember] = std::move(own);
  return dump_json(json);
}

Result<LakeTableNode> LakeTableNode::parse_json(std::string_view text) {
  const Json json = STROM_TRY(parse_json_object(text, kLakeNodeError));
  const JsonObject object(json, kLakeNodeError, kLakeNodeName);
  const bool is_inline = STROM_TRY(object.int32("version")) == 1;
  LakeTableNode node =
      STROM_TRY(is_inline ? parse_inline_lake_node(object) : parse_listing_lake_node(object));
  node.may_lack_losses = node.latest() != nullptr;
  if (const Json* own = object.find(kOwnMember))
    STROM_TRY(parse_own_lake_members(JsonObject(*own, kLakeNodeError, kLakeNodeName), node));
  return node;
}

std::string remote_paths::lake_table_dir(const TablePath& path, TableId id) {
  return fmt::format("lake/{}/{}-{}", path.database, public_name(path.table), id);
}

}  // namespace strom::model

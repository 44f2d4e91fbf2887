#include "model/lake_lineage.h"

#include <charconv>

#include <fmt/format.h>

namespace strom::model {
namespace {

constexpr std::string_view kPreparedAfter = "after-";

std::string prepared_after_prefix(std::optional<int64_t> registered) {
  return registered ? fmt::format("{}{}-", kPreparedAfter, *registered)
                    : fmt::format("{}none-", kPreparedAfter);
}

bool shows_snapshot(const LakeSighting& seen, const LakeSnapshotEntry* entry) {
  return entry != nullptr && seen.snapshot &&
         is_registered_snapshot(*entry, *seen.snapshot, seen.offsets_path);
}

// A tiering snapshot of Fluss or of an earlier release that is not the registered one.
LakeLineage judge_unnumbered(const LakeRecord& record, const LakeSighting& seen) {
  const LakeSnapshotEntry* registered = record.node.latest();
  const std::string directory = fmt::format("/{}/", remote_paths::lake_table_dir(record.path, record.table));
  if (seen.offsets_path.ends_with(".offsets") && !seen.offsets_path.contains(directory))
    return LakeLineage::kForeign;
  if (!record.has_names) return LakeLineage::kInterrupted;  // the server's own checks decide
  if (registered != nullptr && offsets_file_number(registered->tiered_file) > 0) return LakeLineage::kBehind;
  const auto id = registered != nullptr ? std::optional(registered->id) : std::nullopt;
  if (record.node.prepared_count > 0 || was_prepared_after_another(seen.offsets_path, id))
    return registered != nullptr ? LakeLineage::kDiverged : LakeLineage::kForeign;
  return LakeLineage::kInterrupted;
}

}  // namespace

std::string lake_owner(std::string_view cluster, TableId table, Timestamp created) {
  return fmt::format("{}/{}@{}", cluster, table, created.value);
}

bool is_same_lake_owner(std::string_view one, std::string_view other) {
  if (one.starts_with('/')) return other.ends_with(one);
  return other.starts_with('/') ? one.ends_with(other) : one == other;
}

LakeLineage judge_lineage(const LakeRecord& before, const LakeRecord& after, const LakeSighting& seen) {
  const LakeSnapshotEntry* registered = before.node.latest();
  if (!seen.has_snapshots) return registered != nullptr ? LakeLineage::kBehind : LakeLineage::kRegistered;
  const bool foreign = !seen.owner.empty() && !is_same_lake_owner(seen.owner, before.owner);
  // Without names, an equal ID does not outweigh another owner.
  if (foreign && !before.has_names) return LakeLineage::kForeign;
  if (shows_snapshot(seen, registered)) return LakeLineage::kRegistered;
  if (shows_snapshot(seen, after.node.latest())) return LakeLineage::kInterrupted;
  if (foreign) return LakeLineage::kForeign;
  if (!seen.snapshot) {
    if (seen.whole_history) return registered != nullptr ? LakeLineage::kBehind : LakeLineage::kRegistered;
    // The first commit may have succeeded, and expired before it was registered.
    const bool never_written = registered == nullptr && after.node.prepared_count == 0;
    return never_written ? LakeLineage::kRegistered : LakeLineage::kUnproven;
  }
  const int64_t number = offsets_file_number(seen.offsets_path);
  if (number == 0 || !before.has_names) return judge_unnumbered(before, seen);
  if (registered != nullptr && number < offsets_file_number(registered->tiered_file))
    return LakeLineage::kBehind;
  const PreparedOffsets* prepared = after.node.find_prepared(offsets_file_name(seen.offsets_path));
  if (prepared == nullptr || prepared->losses != after.losses.value_or(prepared->losses))
    return LakeLineage::kAhead;
  return LakeLineage::kInterrupted;
}

std::string describe_lineage(LakeLineage lineage, const LakeRecord& record, const LakeSighting& seen) {
  const LakeSnapshotEntry* entry = record.node.latest();
  const std::string registered =
      entry != nullptr ? fmt::format("the registered snapshot {}", entry->id) : "its first commit";
  switch (lineage) {
    case LakeLineage::kRegistered:
    case LakeLineage::kInterrupted:
      break;
    case LakeLineage::kUnproven:
      return fmt::format("another engine expired the history that links the lake table's snapshot {} to {}",
                         seen.current.value_or(0), registered);
    case LakeLineage::kBehind:
      return seen.has_snapshots
                 ? fmt::format("the lake table does not descend from {}; it was rolled back or replaced",
                               registered)
                 : fmt::format(
                       "the lake table lacks {}; it was emptied or moved, or the warehouse changed, which "
                       "you may be able to undo",
                       registered);
    case LakeLineage::kAhead:
      return fmt::format(
          "the lake table has snapshot {} with rows that the servers may lack; they were restored or lost "
          "data, or a copy of them uses the same warehouse",
          seen.snapshot.value_or(0));
    case LakeLineage::kDiverged:
      return fmt::format(
          "the lake table has tiering snapshot {} instead of {}; the lake or the servers were rolled back",
          seen.snapshot.value_or(0), registered);
    case LakeLineage::kForeign:
      return fmt::format("the lake table belongs to a dropped table of this name or to another cluster{}",
                         seen.owner.empty() ? "" : fmt::format(" (owner {:.100})", seen.owner));
  }
  return "";
}

Status check_lineage(LakeLineage lineage, const LakeRecord& record, const LakeSighting& seen) {
  if (is_sound(lineage) && seen.damage.empty()) return {};
  std::string text = is_sound(lineage) ? seen.damage : describe_lineage(lineage, record, seen);
  if (lineage == LakeLineage::kForeign) text += "; use another warehouse, move that lake table away, or ";
  if (!text.contains("strom lake repair"))
    text += (text.ends_with(' ') ? "" : "; ") + lake_repair_advice(record.path);
  return Error{ErrorCode::kLakeSnapshotNotExist, std::move(text)};
}

std::string lake_repair_advice(const TablePath& path) {
  return fmt::format("run `strom lake repair {}`", path);
}

// Tiering jobs before Fluss 0.9 store the offsets themselves in the snapshot, which leaves only the ID.
bool is_registered_snapshot(const LakeSnapshotEntry& entry, int64_t id, std::string_view offsets_path) {
  if (entry.tiered_file.empty() || !offsets_path.ends_with(".offsets")) return entry.id == id;
  return offsets_file_name(entry.tiered_file) == offsets_file_name(offsets_path);
}

std::string_view offsets_file_name(std::string_view uri) { return uri.substr(uri.rfind('/') + 1); }

std::string offsets_file_stem(std::optional<int64_t> registered, int64_t number, std::string_view uuid) {
  return fmt::format("{}n{}-{}", prepared_after_prefix(registered), number, uuid);
}

int64_t offsets_file_number(std::string_view uri) {
  const std::string_view name = offsets_file_name(uri);
  const size_t mark = name.rfind("-n");
  if (!name.starts_with(kPreparedAfter) || mark == std::string_view::npos) return 0;
  int64_t number = 0;
  const auto parsed = std::from_chars(name.data() + mark + 2, name.data() + name.size(), number);
  return parsed.ec == std::errc() && number > 0 ? number : 0;
}

bool was_prepared_after_another(std::string_view uri, std::optional<int64_t> registered) {
  const std::string_view name = offsets_file_name(uri);
  return name.starts_with(kPreparedAfter) && !name.starts_with(prepared_after_prefix(registered));
}

void note_lake_only_rows(LakeTableNode& node) {
  if (node.latest() == nullptr) return;
  node.lake_only_since =
      std::max<int64_t>({node.lake_only_since, offsets_file_number(node.latest()->tiered_file), 1});
}

// Earlier releases did not record that a partition was dropped.
bool has_lake_only_rows(const LakeTableNode& node, bool partitioned) {
  return node.lake_only_since > 0 || (partitioned && node.latest() != nullptr && node.prepared_count == 0);
}

}  // namespace strom::model

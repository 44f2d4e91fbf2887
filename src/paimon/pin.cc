#include "paimon/pin.h"

#include <algorithm>
#include <utility>

#include "paimon/new_files.h"
#include "paimon/table_options.h"

namespace strom::paimon {
namespace {

// Expiry deletes a snapshot's manifest lists, so the copy has their content in this member.
constexpr const char* kPinnedManifests = "stromManifests";
// A consumer that was deleted by hand shows in no listing that a round makes.
constexpr int kCallsPerRenewal = 20;

Status write_pinned_copy(TableDirectory& directory, const Snapshot& snapshot) {
  Json copy = snapshot.stored;
  Json& names = copy[kPinnedManifests] = Json::array();
  for (const Manifest& manifest : STROM_TRY(directory.manifests(snapshot))) names.push_back(manifest.name);
  return directory.store().write(pinned_copy_path(directory), json_bytes(copy));
}

// Other engines delete a consumer by the age of its file.
bool consumer_is_aging(const TableSchema& schema, int64_t age_ms) {
  const Result<TableOptions> options = parse_options(schema);
  return options && options->consumer_retention_ms && age_ms >= *options->consumer_retention_ms / 4;
}

template <class Predicate>
Result<bool> any_manifest_entry(TableDirectory& directory, std::span<const Manifest> manifests,
                                const Predicate& predicate) {
  for (const Manifest& manifest : manifests) {
    const auto entries = STROM_TRY(directory.entries(manifest));
    if (std::ranges::any_of(*entries, predicate)) return true;
  }
  return false;
}

// Returns how the files of this kind are named that the copy's own transaction wrote; they share one UUID.
std::optional<std::string> own_prefix(const Snapshot& copy, const std::string& kind) {
  constexpr std::string_view kList = "manifest-list";
  if (!copy.delta_list.starts_with("manifest-list-strom-")) return std::nullopt;
  return kind + copy.delta_list.substr(kList.size(), copy.delta_list.rfind('-') + 1 - kList.size());
}

// With deletion vectors, a round adds no file to level 0, and one that only deletes may add no manifest.
bool extends_vectors(const Snapshot& copy, const Snapshot& oldest, std::span<const Manifest> common,
                     std::span<const Manifest> added) {
  if (std::ranges::any_of(added, is_strom_file, &Manifest::name)) return false;
  if (oldest.index_manifest == copy.index_manifest) return true;
  const std::optional<std::string> prefix = own_prefix(copy, "manifest");
  return !is_strom_file(oldest.index_manifest.value_or("")) && prefix && !common.empty() &&
         common.back().name.starts_with(*prefix);
}

// Whether `later` has the manifests of the copy, followed only by those of other engines.
Result<bool> extends_manifests(TableDirectory& directory, const Snapshot& copy, const Snapshot& oldest,
                               const Manifests& later) {
  Status status;
  const json::Object members(copy.stored, status);
  const std::vector<std::string> names = members.texts(kPinnedManifests);
  const auto common = std::ranges::mismatch(names, later, {}, {}, &Manifest::name);
  if (!status || !members.has(kPinnedManifests) || common.in1 != names.end()) return false;
  if (has_key_vectors(*STROM_TRY(directory.schema(oldest.schema_id))))
    return extends_vectors(copy, oldest, {later.begin(), common.in2}, {common.in2, later.end()});
  const auto is_tiered = [](const ManifestEntry& entry) {
    return entry.added && entry.file->level == 0 && is_strom_file(entry.file->name);
  };
  return !STROM_TRY(any_manifest_entry(directory, {common.in2, later.end()}, is_tiered));
}

// Whether `later` adds or deletes a file of the copy's own transaction.
Result<bool> names_own_file(TableDirectory& directory, const Snapshot& copy, const Manifests& later) {
  const std::optional<std::string> prefix = own_prefix(copy, "data");
  if (!prefix) return false;
  return any_manifest_entry(
      directory, later, [&](const ManifestEntry& entry) { return entry.file->name.starts_with(*prefix); });
}

}  // namespace

std::string pinned_copy_path(const TableDirectory& directory) {
  return directory.path("strom/registered.json");
}

Status Pin::set(TableDirectory& directory, const TableHead& head, const TableSchema& schema,
                std::optional<int64_t> snapshot) {
  lake::Store& store = directory.store();
  const std::string consumer = directory.path(fmt::format("consumer/{}", kOwnConsumer));
  if (!snapshot) {
    copied_.reset();
    STROM_TRY(store.remove(pinned_copy_path(directory)));
    return store.remove(consumer);
  }
  const bool is_refreshed = std::exchange(is_refreshed_, false);
  const int64_t now_ms = store.now_ms();
  const int64_t latest_id = std::max(*snapshot, head.latest ? head.latest->id : 0);
  const bool has_copy = copied_ && copied_->id == *snapshot && copied_ == head.tiering;
  if (has_copy && latest_id == latest_id_ && ++calls_since_written_ < kCallsPerRenewal &&
      !consumer_is_aging(schema, now_ms - written_ms_))
    return {};
  if (has_copy && !is_refreshed) {
    const std::optional<Snapshot> stored = STROM_TRY(directory.snapshot(*snapshot));
    if (!stored || !stored->offsets_path || stored->tiering() != copied_)
      return make_error(ErrorCode::kLakeSnapshotNotExist, "the pinned snapshot {} is gone", *snapshot);
  }
  STROM_TRY(store.write(consumer, serialize_consumer(*snapshot)));
  latest_id_ = latest_id;
  written_ms_ = now_ms;
  calls_since_written_ = 0;
  if (has_copy) return {};
  // If a rollback took the snapshot meanwhile, the earlier copy is all that is left.
  const std::optional<Snapshot> found = STROM_TRY(directory.snapshot(*snapshot));
  if (!found || !found->offsets_path) return {};
  STROM_TRY(write_pinned_copy(directory, *found));
  copied_ = found->tiering();
  return {};
}

Result<std::optional<Snapshot>> read_pinned_copy(const TableDirectory& directory) {
  const std::optional<Buffer> bytes = STROM_TRY(directory.store().read(pinned_copy_path(directory)));
  if (!bytes) return std::optional<Snapshot>();
  Result<Snapshot> copy = Snapshot::parse(*bytes);
  return copy && copy->offsets_path ? std::optional(*std::move(copy)) : std::nullopt;
}

Result<std::optional<lake::TieringSnapshot>> pinned_ancestor(TableDirectory& directory,
                                                             const Snapshot& oldest) {
  const std::optional<Snapshot> copy = STROM_TRY(read_pinned_copy(directory));
  if (!copy || copy->id >= oldest.id) return std::optional<lake::TieringSnapshot>();
  const Manifests manifests = STROM_TRY(directory.manifests(oldest));
  const bool descends = STROM_TRY(extends_manifests(directory, *copy, oldest, manifests)) ||
                        (oldest.id == copy->id + 1 && STROM_TRY(names_own_file(directory, *copy, manifests)));
  return descends ? copy->tiering() : std::nullopt;
}

}  // namespace strom::paimon

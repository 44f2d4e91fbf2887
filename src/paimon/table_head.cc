#include "paimon/table_head.h"

namespace strom::paimon {
namespace {

// False if the head is no longer part of the table's history.
Result<bool> follow_snapshots(const TableDirectory& directory, TableHead& head) {
  const Snapshot known = *head.latest;
  while (std::optional<Snapshot> next = STROM_TRY(directory.snapshot(head.latest->id + 1))) {
    if (next->offsets_path) head.tiering = {next->id, *next->offsets_path};
    head.latest = std::move(next);
  }
  // Expiry deletes the oldest snapshot first, so if this one still exists, the missing one has not expired.
  const std::optional<Snapshot> again = STROM_TRY(directory.snapshot(known.id));
  return again && again->delta_list == known.delta_list;
}

Result<TableHead> load_head(const TableDirectory& directory) {
  constexpr int kAttempts = 5;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const std::vector<int64_t> ids = STROM_TRY(directory.snapshot_ids());
    TableHead head;
    if (ids.empty()) return head;
    head.latest = STROM_TRY(directory.snapshot(ids.back()));
    if (!head.latest) continue;
    std::optional<Snapshot> older = head.latest;
    while (older && !older->offsets_path) older = STROM_TRY(directory.snapshot(older->id - 1));
    if (older) head.tiering = {older->id, *older->offsets_path};
    return head;
  }
  return make_error(ErrorCode::kRequestTimeOut, "the latest snapshot of {} expired while it was being read",
                    directory.root());
}

}  // namespace

Status TableHead::refresh(const TableDirectory& directory) {
  TableHead next = *this;
  if (!latest || !STROM_TRY(follow_snapshots(directory, next))) next = STROM_TRY(load_head(directory));
  *this = std::move(next);
  return {};
}

Result<Manifests> TableHead::manifests(TableDirectory& directory) const {
  return latest ? directory.manifests(*latest) : Manifests();
}

}  // namespace strom::paimon

#include "pinned_lakes.h"

#include <algorithm>

#include "async/worker.h"
#include "cli/file_access.h"

namespace strom::app {

bool PinnedLakes::is_copied(const backup_copy::TableNodes& table) {
  const std::optional<model::LakeFormat> format = table.info.options.lake_format;
  return table.has_lake() && (format == model::LakeFormat::kPaimon || format == model::LakeFormat::kIceberg);
}

Status PinnedLakes::pin(const backup_copy::TableNodes& table) {
  const model::LakeFormat format = table.info.options.lake_format.value_or(model::LakeFormat::kPaimon);
  if (!warehouses_.contains(format)) {
    warehouses_.emplace(format, STROM_TRY(tier::open_warehouse(runtime_, connection_, table.info, options_)));
    warn_of_ownership({warehouses_.at(format).location});
  }
  Pin& pin = pins_[table.info.table_id] = {table.info, table.lake, &warehouses_.at(format), ""};
  pin.description = STROM_TRY(tier::pin_for_copy(*pin.warehouse, pin.table, pin.node));
  return {};
}

void PinnedLakes::renew() {
  for (const auto& [id, pin] : pins_) (void)tier::pin_for_copy(*pin.warehouse, pin.table, pin.node);
}

Result<backup_copy::LakeCopy> PinnedLakes::describe(model::TableId table) {
  const Pin& pin = pins_.at(table);
  backup_copy::LakeCopy copy{.format = pin.table.options.lake_format.value_or(model::LakeFormat::kPaimon),
                             .location = "",
                             .snapshot_id = pin.node.latest() != nullptr ? pin.node.latest()->id : 0,
                             .details = pin.description,
                             .files = {}};
  const auto add = [&](const lake::CopyFile& file) {
    copy.files.push_back({file.path, "", {.size = file.bytes}, 0});
    stores_[file.path] = file.store;
    return Status();
  };
  STROM_TRY(tier::visit_copy_files(*pin.warehouse, pin.table, pin.description, add));
  return copy;
}

backup_copy::Reader PinnedLakes::reader(backup_copy::Reader others) {
  return [this, others = std::move(others)](std::string path, uint64_t offset, SharedBuffer into,
                                            async::Deadline deadline) {
    const auto found = stores_.find(path);
    if (found == stores_.end()) return others(std::move(path), offset, std::move(into), deadline);
    auto read = [store = found->second, path = std::move(path), offset,
                 into = std::move(into)]() -> Result<Slice> {
      const Buffer bytes = STROM_TRY(store->read_range(path, offset, into.size()));
      std::ranges::copy(bytes, into.data());
      return Slice(into).sub(0, bytes.size());
    };
    return async::run_on(runtime_.pool(), runtime_.loop(0), std::move(read));
  };
}

std::vector<std::string> PinnedLakes::unpin_all() {
  std::vector<std::string> warnings;
  for (const auto& [id, pin] : std::exchange(pins_, {})) {
    const Status unpinned = tier::unpin_after_copy(*pin.warehouse, pin.table);
    if (unpinned.ok()) continue;
    warnings.push_back(
        fmt::format("a lake snapshot of table {} stays pinned until the next copy, or for a day: {}",
                    pin.table.path, unpinned.error().message));
  }
  return warnings;
}

}  // namespace strom::app

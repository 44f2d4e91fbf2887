#include "metastore/inventory.h"

namespace strom::metastore {
namespace {

constexpr std::string_view kName = "strom-inventory";

// One line a file. Logs for people, and the lock, say nothing about the data.
Result<std::string> take_inventory(async::Disk& disk, const std::string& directory) {
  std::string lines;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    if (entry.is_directory || entry.name.starts_with("LO") || entry.name.starts_with(kName)) continue;
    auto file = STROM_TRY(disk.open(async::join_path(directory, entry.name), async::OpenMode::kRead));
    lines += fmt::format("{} of {} bytes\n", entry.name, STROM_TRY(file->size()));
  }
  return lines;
}

}  // namespace

Status write_inventory(async::Disk& disk, const std::string& directory) {
  const std::string lines = STROM_TRY(take_inventory(disk, directory));
  return disk.replace_file(async::join_path(directory, kName), as_bytes(lines));
}

Status check_inventory(async::Disk& disk, const std::string& directory) {
  const std::string path = async::join_path(directory, kName);
  if (!disk.may_exist(path)) return {};
  const std::string expected = to_string(ByteView(STROM_TRY(disk.read_file(path))));
  const std::string found = STROM_TRY(take_inventory(disk, directory));
  if (expected != found) {
    return make_error(ErrorCode::kLogStorage,
                      "metadata store {} is corrupt: its files changed since the last shutdown. Restore the "
                      "directory from a backup, or remove {} to open it as it is. Expected:\n{}Found:\n{}",
                      directory, path, expected, found);
  }
  STROM_TRY(disk.remove(path));
  return disk.sync_directory(directory);
}

}  // namespace strom::metastore

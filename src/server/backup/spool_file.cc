#include "server/backup/spool_file.h"

#include "base/logging.h"
#include "model/node_paths.h"
#include "server/backup/directory.h"

namespace strom::server::backup {

async::Task<Spool> read_spool(fs::FileSystem& files, async::EventLoop& loop,
                              std::vector<std::string> data_dirs, std::string cluster) {
  Nodes newest;
  for (const std::string& directory : data_dirs) {
    auto file = co_await read_archive(files, loop, async::join_path(directory, kSpoolFile));
    if (file.code() == ErrorCode::kCorruptRecord)
      log_warn("backup", "ignoring spooled descriptors reason={}", file.error().message);
    if (!file.ok() || !*file || cluster_of(**file) != cluster) continue;
    if (coordinator_epoch_of(**file) > coordinator_epoch_of(newest)) newest = **std::move(file);
  }
  Spool spool{coordinator_epoch_of(newest), {}};
  for (const auto& [path, data] : newest) {
    const auto subject = Subject::parse_file_name(std::string_view(path).substr(1));
    auto nodes = parse_archive(as_bytes(data));
    if (subject && nodes.ok() && registration_nodes(*nodes).contains(*subject))
      spool.descriptors[*subject] = *std::move(nodes);
  }
  co_return spool;
}

Status write_spool(async::Disk& disk, const std::vector<std::string>& data_dirs, ByteView content) {
  Status outcome;
  for (const std::string& directory : data_dirs) {
    const std::string path = async::join_path(directory, kSpoolFile);
    Status written = content.empty() ? disk.remove_all(path) : disk.replace_file(path, content);
    if (outcome.ok()) outcome = std::move(written);
  }
  return outcome;
}

std::map<Subject, std::string> registration_nodes(const Nodes& nodes) {
  std::map<Subject, std::string> found;
  for (const auto& [path, data] : nodes) {
    if (model::node_paths::parse_partition(path)) {
      const auto partition = model::PartitionRegistration::parse_json(data);
      if (partition.ok()) found[{.is_partition = true, .id = partition->partition_id.value}] = path;
    } else if (model::node_paths::parse_table(path)) {
      const auto table = model::TableRegistration::parse_json(data);
      if (table.ok()) found[{.id = table->table_id.value}] = path;
    }
  }
  return found;
}

}  // namespace strom::server::backup

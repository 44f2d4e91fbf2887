#include "tests/sim/file_faults.h"

#include "async/sim_disk.h"
#include "format/log_batch.h"
#include "model/local_paths.h"
#include "replica/log_record.h"

namespace strom::sim {

namespace {

std::unique_ptr<async::Disk> disk_of(SimServer& server) {
  return server.machine().disk_image().open_for(std::make_shared<bool>(false));
}

bool lies_below(const std::string& path, const std::string& directory) {
  return path.starts_with(directory + "/");
}

// Segment files by log directory, oldest first.
std::map<std::string, std::vector<std::string>> segments_by_log(const std::vector<std::string>& files) {
  std::map<std::string, std::vector<std::string>> logs;
  for (const std::string& file : files) {
    if (file.ends_with(".log") && !file.contains(model::local_paths::kOrphanedLogs))
      logs[async::parent_path(file)].push_back(file);
  }
  return logs;
}

model::Offset recorded_end(SimServer& server, const std::string& log) {
  const model::TableBucket bucket =
      model::local_paths::parse_bucket_dir(log.substr(kDataDir.size() + 1))->bucket;
  const std::string path = fmt::format("/strom/inventory/{}", server.id());
  metastore::Tree& tree = server.metadata().tree();
  for (const std::string& name : tree.find(path)->children) {
    const auto page =
        replica::InventoryPage::parse_json(as_text(tree.find(fmt::format("{}/{}", path, name))->node.data));
    if (page->records.contains(bucket)) return page->records.at(bucket).durable;
  }
  return model::Offset(0);
}

model::Offset segment_end(const std::string& path, const Buffer& content) {
  model::Offset end = model::local_paths::parse_log_file(path.substr(path.rfind('/') + 1))->offset;
  format::LogBatchIterator batches(content, format::PartialTail::kAllowed);
  while (batches.next().value()) end = batches.batch().next_offset();
  return end;
}

}  // namespace

FileCopies copy_files(SimServer& server, const std::string& directory) {
  FileCopies copies;
  const auto disk = disk_of(server);
  for (const std::string& file : server.machine().disk_image().files()) {
    if (lies_below(file, directory)) copies[file] = disk->read_file(file).value();
  }
  return copies;
}

void replace_files(SimServer& server, const std::string& directory, const FileCopies& copies) {
  const auto disk = disk_of(server);
  disk->remove_all(directory).value();
  for (const auto& [path, content] : copies) {
    if (!lies_below(path, directory)) continue;
    disk->create_directories(async::parent_path(path)).value();
    disk->open(path, async::OpenMode::kCreate).value()->write(0, content).value();
  }
  server.machine().disk_image().sync_all();
}

std::string any_log_or_parent(async::SimWorld& world, SimServer& server) {
  const auto logs = segments_by_log(server.machine().disk_image().files());
  if (logs.empty()) return kDataDir;
  std::string path = std::next(logs.begin(), static_cast<ptrdiff_t>(world.random(0, logs.size() - 1)))->first;
  while (path != kDataDir && world.chance(0.6)) path = async::parent_path(path);
  return path;
}

void roll_back_logs(SimServer& server, const std::string& directory, const FileCopies& copies) {
  std::vector<std::string> files;
  for (const auto& [path, content] : copies) {
    if (lies_below(path, directory)) files.push_back(path);
  }
  for (const auto& [log, segments] : segments_by_log(files)) {
    if (segment_end(segments.back(), copies.at(segments.back())) < recorded_end(server, log))
      replace_files(server, log, copies);
  }
}

bool FlippedBit::is_still_there(SimServer& server) const {
  const auto found = disk_of(server)->read_file(path);
  return found.ok() && *found == content;
}

std::optional<FlippedBit> flip_a_bit(async::SimWorld& world, SimServer& server) {
  async::SimDiskImage& image = server.machine().disk_image();
  std::vector<std::string> closed;
  for (const auto& [log, segments] : segments_by_log(image.files())) {
    // The last closed one may not be fsynced yet, and recovery would take the damage for a torn write.
    if (segments.size() > 2) closed.insert(closed.end(), segments.begin(), segments.end() - 2);
  }
  if (closed.empty()) return std::nullopt;
  const std::string path = closed[world.random(0, closed.size() - 1)];
  const auto disk = disk_of(server);
  image.flip_bit(path, disk->read_file(path).value().size() - 1, static_cast<int>(world.random(0, 7)));
  return FlippedBit{path, disk->read_file(path).value()};
}

}  // namespace strom::sim

#include "tests/fuzz/backups.h"

#include "base/crc32c.h"
#include "base/endian.h"
#include "model/node_paths.h"
#include "server/backup/descriptor_files.h"

namespace strom::fuzz {

namespace backup = server::backup;

// The checksum is corrected first, or no mutation would get past it.
void backup_archives(ByteView input) {
  (void)backup::parse_archive(input);
  Buffer bytes(input.begin(), input.end());
  if (bytes.size() < sizeof(uint32_t)) return;
  const size_t covered = bytes.size() - sizeof(uint32_t);
  store_le(bytes.data() + covered, crc32c(input.first(covered)));
  const auto nodes = backup::parse_archive(bytes);
  if (!nodes.ok()) return;
  check_same(bytes, backup::encode_archive(*nodes), "an archive");
  (void)backup::coordinator_epoch_of(*nodes);
  (void)backup::counter_of(*nodes, model::node_paths::kTableIdCounter);
  const auto tables = backup::tables_in(*nodes);
  if (!tables.ok()) return;
  for (const auto& [path, table] : *tables) {
    (void)backup::partitions_in(*nodes, path);
    (void)backup::newest_schema(*nodes, path);
    (void)backup::lake_commit_time(*nodes, table.table_id);
  }
}

std::vector<Buffer> backup_archive_seeds() {
  namespace node_paths = model::node_paths;
  const model::TablePath path{"db", "t"};
  const model::TableId id(7);
  backup::Nodes nodes{
      {std::string(node_paths::kCoordinatorEpoch), "3"},
      {node_paths::table(path),
       model::TableRegistration{.table_id = id, .partition_keys = {"day"}}.to_json()},
      {node_paths::schema(path, model::SchemaId(1)), "{}"},
      {node_paths::partition(path, "a"), model::PartitionRegistration{id, model::PartitionId(2)}.to_json()},
      {node_paths::lake_table(id), R"({"version":2,"lake_snapshots":[],"strom":{"commit_time":5}})"}};
  backup::set_counter(nodes, node_paths::kTableIdCounter, 8);
  return {backup::encode_archive({}), backup::encode_archive(nodes)};
}

}  // namespace strom::fuzz

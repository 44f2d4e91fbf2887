#include "tests/fuzz/backups.h"

#include "backup_copy/survey.h"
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

void copy_checkpoints(ByteView input) {
  (void)backup_copy::Checkpoint::parse(input);
  Buffer bytes(input.begin(), input.end());
  if (bytes.size() < sizeof(uint32_t)) return;
  const size_t covered = bytes.size() - sizeof(uint32_t);
  store_le(bytes.data() + covered, crc32c(input.first(covered)));
  const auto checkpoint = backup_copy::Checkpoint::parse(bytes);
  if (!checkpoint.ok()) return;
  STROM_CHECK(backup_copy::Checkpoint::parse(checkpoint->encode()).value() == *checkpoint,
              "a copy's checkpoint changes when it is written again");
  for (const backup_copy::File* file : checkpoint->all_files()) {
    STROM_CHECK(file->object.starts_with("files/") && !file->object.contains("/../"),
                "an object is outside the copy");
  }
  (void)backup_copy::tables_of(checkpoint->nodes);
}

std::vector<Buffer> copy_checkpoint_seeds() {
  const model::TablePath path{"db", "t"};
  const model::TableId id(7);
  backup_copy::Checkpoint checkpoint;
  checkpoint.time = checkpoint.recovery_point = model::Timestamp(5);
  const Buffer empty = checkpoint.encode();
  checkpoint.roots = {"s3://b/r"};
  checkpoint.nodes = {
      {model::node_paths::table(path), model::TableRegistration{.table_id = id}.to_json()},
      {model::node_paths::schema(path, model::SchemaId(1)),
       R"({"version":1,"columns":[{"name":"k","data_type":{"type":"INTEGER"},"id":0}],"highest_field_id":0})"},
      {model::node_paths::table_assignment(id), R"({"version":1,"buckets":{"0":[0]}})"}};
  checkpoint.files = {backup_copy::File{"s3://b/r/log/a b", "files/1/2", {3, 4}, 5}};
  checkpoint.tables = {backup_copy::TableCopy{
      path, id, checkpoint.files,
      backup_copy::LakeCopy{model::LakeFormat::kIceberg, "", 1, "{}", checkpoint.files}}};
  return {empty, checkpoint.encode()};
}

}  // namespace strom::fuzz

// The description of a snapshot of a primary-key table. Its files are read and checked, too, where they are.
#include "model/kv_snapshot.h"

#include "cli/output/listing.h"
#include "fs/file_system.h"
#include "fs/uri.h"
#include "strom/dump/dump.h"

namespace strom::app::dump {

namespace {

// What is wrong with the file; empty when it is whole.
std::string damage_of(async::Disk& disk, const model::KvSnapshotFile& file) {
  const auto path = fs::local_path(file.path);
  if (!path.ok()) return path.error().message;
  if (!disk.exists(*path)) return "file not found";
  const auto content = fs::content_of(disk, *path);
  if (!content.ok()) return content.error().message;
  if (content->size != file.size) return fmt::format("size mismatch: found {} bytes", content->size);
  if (file.crc32c && content->crc32c != *file.crc32c) return "checksum mismatch";
  return {};
}

}  // namespace

Result<bool> kv_snapshot(const Source& source, Report& report) {
  const Buffer json = STROM_TRY(source.disk.read_file(source.path));
  const auto snapshot = model::KvSnapshot::parse_json(as_text(json));
  if (!snapshot.ok()) return in_context(snapshot.error(), "{} is corrupt", source.path);
  const model::TableBucket& bucket = snapshot->bucket;
  report.fact("kind", "snapshot of a primary-key table");
  report.fact("table_id", bucket.table.value);
  if (bucket.partition) report.fact("partition_id", bucket.partition->value);
  report.fact("bucket", bucket.bucket.value);
  report.fact("snapshot_id", snapshot->id);
  report.fact("log_offset", snapshot->log_offset.value);
  report.fact("rows", snapshot->row_count ? Json(*snapshot->row_count) : Json());
  report.fact("bytes", snapshot->total_bytes());
  report.fact("new_bytes", snapshot->incremental_bytes);
  bool whole = true;
  size_t unverified = 0;
  report.begin_list("files", {"name", "shared", "bytes", "path", "damage"});
  auto add = [&](const model::KvSnapshotFile& file, bool shared) {
    const std::string_view scheme = fs::scheme_of(file.path);
    const bool is_local = scheme.empty() || scheme == "file";
    unverified += is_local ? 0 : 1;
    const std::string damage = is_local ? damage_of(source.disk, file) : "";
    whole = whole && damage.empty();
    report.entry({file.local_name, shared, file.size, file.path, damage.empty() ? Json() : Json(damage)});
  };
  for (const model::KvSnapshotFile& file : snapshot->shared) add(file, true);
  for (const model::KvSnapshotFile& file : snapshot->exclusive) add(file, false);
  report.end_list();
  if (unverified > 0)
    fmt::print(stderr, "warning: files in object storage were not verified: {}\n", unverified);
  return whole;
}

}  // namespace strom::app::dump

// Files that are read as a whole: writer snapshots, checkpoints, the identity of a directory, markers.
#include <map>

#include "cli/output/listing.h"
#include "log/checkpoint.h"
#include "log/disk_properties.h"
#include "log/incarnation.h"
#include "log/journal_files.h"
#include "log/journal_record.h"
#include "log/writer_snapshot.h"
#include "model/cluster_marker.h"
#include "strom/dump/dump.h"

namespace strom::app::dump {

namespace local_paths = model::local_paths;

namespace {

// The file's name before what is wrong with it.
Error in_file(const Source& source, const Error& error) {
  return in_context(error, "{} is corrupt", source.path);
}

void list_transactions(const log::TransactionState& state, Report& report) {
  report.begin_list("open_transactions", {"producer_id", "epoch", "first_offset", "timestamp"});
  for (const auto& [first, open] : state.open())
    report.entry({open.producer.id, open.producer.epoch, first.value, json_of(open.started)});
  report.end_list();
  report.begin_list("aborted_transactions", {"producer_id", "first_offset", "marker_offset"});
  for (const model::AbortedRange& range : state.history().aborted)
    report.entry({range.producer_id, range.first_offset.value, range.marker_offset.value});
  report.end_list();
}

}  // namespace

Result<bool> writer_snapshot(const Source& source, Report& report) {
  const Buffer json = STROM_TRY(source.disk.read_file(source.path, SIZE_MAX));
  const model::Offset offset = source.log_file ? source.log_file->offset : model::Offset(INT64_MAX);
  const auto writers = log::parse_writer_snapshot(as_text(json), offset);
  if (!writers.ok()) return in_file(source, writers.error());
  report.fact("kind", "writer snapshot");
  report.fact("offset", source.log_file ? Json(offset.value) : Json());
  report.fact("writers", writers->size());
  std::map<model::WriterId, std::vector<log::WrittenBatch>> sorted;
  for (const auto& entry : writers->windows())
    sorted.emplace(log::WriterState::writer_of(entry), entry.second.batches());
  report.begin_list("batches", {"writer_id", "sequence", "base_offset", "last_offset", "timestamp"});
  for (const auto& [writer, batches] : sorted) {
    for (const log::WrittenBatch& batch : batches) {
      report.entry({writer.value, batch.sequence.value, batch.base_offset().value, batch.last_offset.value,
                    json_of(batch.timestamp)});
    }
  }
  report.end_list();
  if (writers->transactions().is_used()) list_transactions(writers->transactions(), report);
  if (writers->sources().empty()) return true;
  report.begin_list("sources", {"source_id", "position", "last_offset", "timestamp"});
  for (const auto& [id, last] : writers->sources().entries())
    report.entry({id.value, last.position.value, last.last_offset.value, json_of(last.timestamp)});
  report.end_list();
  return true;
}

Result<bool> offset_checkpoint(const Source& source, Report& report) {
  const Buffer text = STROM_TRY(source.disk.read_file(source.path));
  const auto offsets = log::parse_checkpoint(as_text(text));
  if (!offsets.ok()) return in_file(source, offsets.error());
  report.fact("kind", "offset checkpoint");
  report.begin_list("buckets", {"table_id", "partition_id", "bucket", "offset"});
  for (const auto& [bucket, offset] : *offsets) {
    report.entry({bucket.table.value, bucket.partition ? Json(bucket.partition->value) : Json(),
                  bucket.bucket.value, offset.value});
  }
  report.end_list();
  return true;
}

Result<bool> disk_properties(const Source& source, Report& report) {
  const Buffer text = STROM_TRY(source.disk.read_file(source.path));
  const auto properties = log::parse_disk_properties(as_text(text));
  if (!properties.ok()) return in_file(source, properties.error());
  report.fact("kind", "disk properties");
  report.fact("disk_id", properties->disk_id);
  report.fact("server_id", properties->server.value);
  return true;
}

Result<bool> incarnation(const Source& source, Report& report) {
  const Buffer text = STROM_TRY(source.disk.read_file(source.path));
  const auto last = log::DirectoryLife::parse_json(as_text(text));
  if (!last.ok()) return in_file(source, last.error());
  report.fact("kind", "incarnation");
  report.fact("started", json_of(model::Timestamp(last->life.incarnation.value)));
  report.fact("intact_since", json_of(model::Timestamp(last->life.intact_since.value)));
  report.fact("boot_id", last->boot_id);
  report.fact("synced", last->synced);
  if (!last->companions.empty()) report.fact("companions", last->companions);
  return true;
}

Result<bool> journal(const Source& source, Report& report) {
  const Buffer content = STROM_TRY(source.disk.read_file(source.path, log::kMaxJournalBytes));
  report.fact("kind", "journal");
  report.begin_list("appends", {"segment", "position", "bytes"});
  for (const log::JournalEntry& entry : log::parse_journal(content))
    report.entry({std::string(entry.segment), entry.position, entry.bytes.size()});
  report.end_list();
  const std::optional<size_t> damage = log::find_journal_damage(content);
  if (damage) report.fact("corrupt_at", *damage);
  return !damage;
}

Result<bool> cluster_marker(const Source& source, Report& report) {
  const Buffer text = STROM_TRY(source.disk.read_file(source.path));
  const auto parsed = model::ClusterMarker::parse_json(as_text(text));
  if (!parsed.ok()) return in_file(source, parsed.error());
  report.fact("kind", "cluster marker");
  report.fact("cluster_id", parsed->id);
  return true;
}

Result<bool> marker(const Source& source, Report& report) {
  const bool clean = source.path.ends_with(local_paths::kCleanShutdownMarker);
  report.fact("kind", "marker");
  report.fact("meaning", clean ? "the last shutdown was graceful; no log needs recovery"
                               : "the process that uses the directory holds a lock on this file");
  return true;
}

}  // namespace strom::app::dump

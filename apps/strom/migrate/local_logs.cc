#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/data_dirs.h"
#include "log/disk_properties.h"
#include "log/segment_scan.h"
#include "log/writer_snapshot.h"
#include "model/local_paths.h"
#include "strom/migrate/checks.h"

namespace strom::app::migrate {

using model::Offset;
namespace local_paths = model::local_paths;

namespace {

// Returns the end of the segment, and sets `last_crc` if it has a batch.
Result<Offset> scan_segment(async::Disk& disk, const std::string& directory, Offset base,
                            std::optional<uint32_t>& last_crc) {
  const std::string path =
      async::join_path(directory, local_paths::log_file(local_paths::LogFileKind::kLog, base));
  const auto file = STROM_TRY(disk.open(path, async::OpenMode::kRead));
  const log::ScanEnd scanned = STROM_TRY(log::scan_batches(
      *file, {base, 0}, true, [&](const log::ScannedBatch& batch) { last_crc = batch.header.crc; }));
  if (!scanned.reason) return scanned.end.offset;
  return make_error(ErrorCode::kCorruptRecord, "{} is corrupt at byte {}: {}", path, scanned.end.position,
                    *scanned.reason);
}

// Reads only the last segment that has a batch.
Result<LogExtent> read_log_extent(async::Disk& disk, const std::string& directory) {
  std::vector<Offset> bases;  // ascending, as the names are sorted
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    const auto file = local_paths::parse_log_file(entry.name);
    if (file && file->kind == local_paths::LogFileKind::kLog && !file->deleted) bases.push_back(file->offset);
  }
  if (bases.empty()) return LogExtent{Offset(0), Offset(0), std::nullopt};
  LogExtent log{.start = bases.front()};
  log.end = STROM_TRY(scan_segment(disk, directory, bases.back(), log.last_crc));
  if (!log.last_crc && bases.size() > 1)
    STROM_TRY(scan_segment(disk, directory, bases[bases.size() - 2], log.last_crc));
  return log;
}

// Whether a pipeline has written a batch of the local log. A clean shutdown ends with a writer snapshot.
bool has_ingested_batches(async::Disk& disk, const std::string& directory, const LogExtent& extent) {
  const auto text = disk.read_file(async::join_path(
      directory, local_paths::log_file(local_paths::LogFileKind::kWriterSnapshot, extent.end)));
  if (!text.ok()) return false;
  const auto writers = log::parse_writer_snapshot(as_text(*text), extent.end);
  const auto is_local = [&](const auto& source) { return source.second.last_offset >= extent.start; };
  return writers.ok() && std::ranges::any_of(writers->sources().entries(), is_local);
}

void check_data_dir(async::Disk& disk, const std::string& directory, model::ServerId server,
                    Findings& findings) {
  if (!disk.exists(directory))
    return findings.error("data directory {} not found; check data.dir", directory);
  if (!disk.exists(async::join_path(directory, local_paths::kCleanShutdownMarker))) {
    findings.error(
        "{} was not shut down cleanly: {} is missing; start {} so that it recovers, and stop it with "
        "SIGTERM",
        directory, local_paths::kCleanShutdownMarker, findings.product);
  }
  const auto text = disk.read_file(async::join_path(directory, local_paths::kDiskProperties));
  if (!text.ok()) return;  // older versions have none
  const auto properties = log::parse_disk_properties(as_text(*text));
  if (properties.ok() && properties->server != server) {
    findings.error("{} belongs to tablet server {}, expected {}; check tablet-server.id", directory,
                   properties->server, server);
  }
}

void compare_bucket(const Bucket& bucket, const Servers& servers, Findings& findings) {
  std::vector<std::string> described;
  std::set<Offset> ends;
  std::set<uint32_t> last_crcs;
  for (const model::ServerId replica : bucket.state->replicas) {
    const auto server = servers.find(replica);
    if (server == servers.end()) continue;
    const auto log = server->second.logs.find(bucket.id);
    if (log == server->second.logs.end()) {
      findings.error(
          "{} has no readable log on tablet server {}; check data.dir, or start {} so that it replicates "
          "the bucket",
          bucket.name(), replica, findings.product);
      continue;
    }
    ends.insert(log->second.end);
    if (log->second.last_crc) last_crcs.insert(*log->second.last_crc);
    described.push_back(fmt::format("offset {} on server {}", log->second.end, replica));
  }
  if (ends.size() > 1) {
    findings.error(
        "the replicas of {} differ: they end at {}; start {} without writers until the followers have "
        "caught up",
        bucket.name(), fmt::join(described, ", "), findings.product);
  } else if (last_crcs.size() > 1) {
    findings.error(
        "the replicas of {} differ: they end at {} with different batches; delete the followers' logs, and "
        "start {} so that it replicates them again",
        bucket.name(), fmt::join(described, ", "), findings.product);
  }
}

}  // namespace

ServerLogs check_data_dirs(async::Disk& disk, const Options& options, const std::vector<Bucket>& buckets,
                           bool to_fluss, Findings& findings) {
  std::set<model::TablePath> ingested;
  ServerLogs own{model::ServerId(options.get(option::kTabletServerId)), {}};
  const std::vector<std::string> directories = data_dirs(options).value();
  for (const std::string& directory : directories) check_data_dir(disk, directory, own.server, findings);
  for (const Bucket& bucket : buckets) {
    if (!contains(bucket.state->replicas, own.server)) continue;
    for (const std::string& directory : directories) {
      const std::string path = async::join_path(directory, local_paths::log_dir(bucket.path, bucket.id));
      if (!disk.may_exist(path)) continue;
      const auto log = read_log_extent(disk, path);
      if (!log.ok()) {
        findings.error("failed to read the log of {}: {}", bucket.name(), log.error().message);
      } else if (!own.logs.emplace(bucket.id, *log).second) {
        findings.error("{} has logs in several data directories, such as {}; keep only the current one",
                       bucket.name(), path);
      } else if (to_fluss && has_ingested_batches(disk, path, *log)) {
        ingested.insert(bucket.path.path);
      }
    }
  }
  // Fluss requires consecutive sequences of a writer also on followers, and when it rebuilds its writer
  // state.
  for (const model::TablePath& table : ingested) {
    findings.warning(
        "the local log of table {} has batches of an ingest pipeline, which Fluss serves, but may fail to "
        "replicate or to recover after a crash; copy its rows to a new table with SQL, and drop it",
        table);
  }
  return own;
}

void compare_replicas(const std::vector<Bucket>& buckets, const Servers& servers, Findings& findings) {
  std::set<model::ServerId> unchecked;
  for (const Bucket& bucket : buckets) {
    compare_bucket(bucket, servers, findings);
    for (const model::ServerId replica : bucket.state->replicas) {
      if (!servers.contains(replica)) unchecked.insert(replica);
    }
  }
  if (unchecked.empty()) return;
  findings.warning(
      "the logs of tablet servers {} were not checked; run this command there with --save, and pass the "
      "files with --compare",
      fmt::join(unchecked, ","));
}

}  // namespace strom::app::migrate

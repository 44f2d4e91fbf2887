// strom dump: prints a file of a data directory, Strom's or Fluss's.
#include <fmt/format.h>

#include "async/posix_disk.h"
#include "cli/choice.h"
#include "log/checkpoint.h"
#include "log/disk_properties.h"
#include "log/journal_files.h"
#include "log/leader_epochs.h"
#include "log/writer_snapshot.h"
#include "model/cluster_marker.h"
#include "model/kv_snapshot.h"
#include "model/remote_paths.h"
#include "strom/commands.h"
#include "strom/dump/dump.h"

namespace strom::app {

namespace local_paths = model::local_paths;
using dump::Source;

namespace {

struct Arguments {
  std::string path;
  Output output = Output::kTable;
  dump::RowOptions rows;
};

// The first five in the order of LogFileKind.
enum class Kind {
  kSegment,
  kOffsetIndex,
  kTimeIndex,
  kWriterSnapshot,
  kRecordTimes,
  kOffsetCheckpoint,
  kDiskProperties,
  kIncarnation,
  kJournal,
  kClusterMarker,
  kMarker,
  kKvSnapshot,
  kKvStore,
  kMetadataStore,
  kMetadataArchive,
};

std::optional<Kind> kind_of_name(const Source& source, std::string_view name) {
  if (source.log_file) return static_cast<Kind>(source.log_file->kind);
  if (name == local_paths::kRecoveryPointCheckpoint || name == local_paths::kHighWatermarkCheckpoint ||
      name == log::kLeaderEpochsFile)
    return Kind::kOffsetCheckpoint;
  if (name == local_paths::kDiskProperties) return Kind::kDiskProperties;
  if (name == local_paths::kIncarnation) return Kind::kIncarnation;
  if (name.starts_with(log::kJournalPrefix)) return Kind::kJournal;
  if (name == model::ClusterMarker::kFile) return Kind::kClusterMarker;
  if (name == local_paths::kLockFile || name == local_paths::kCleanShutdownMarker) return Kind::kMarker;
  if (name == model::remote_paths::kSnapshotDocument) return Kind::kKvSnapshot;
  // A copy under another name; nothing in an index says what it is.
  if (name.ends_with(local_paths::kIndexSuffix)) return Kind::kOffsetIndex;
  if (name.ends_with(local_paths::kTimeIndexSuffix)) return Kind::kTimeIndex;
  return std::nullopt;
}

std::optional<Kind> kind_of_content(ByteView begin) {
  const std::string_view text = as_text(begin);
  if (text.starts_with("STROMMD1")) return Kind::kMetadataArchive;
  if (format::LogBatchHeader::parse(begin).ok()) return Kind::kSegment;
  if (log::parse_writer_snapshot(text, model::Offset(INT64_MAX)).ok()) return Kind::kWriterSnapshot;
  if (model::KvSnapshot::parse_json(text).ok()) return Kind::kKvSnapshot;
  if (log::parse_checkpoint(text).ok()) return Kind::kOffsetCheckpoint;
  if (log::parse_disk_properties(text).ok()) return Kind::kDiskProperties;
  return std::nullopt;
}

Result<Kind> recognise(const Source& source, std::string_view name) {
  if (!source.disk.exists(source.path))
    return make_error(ErrorCode::kInvalidConfig, "file {} not found", source.path);
  // Only a directory can be listed.
  if (source.disk.list(source.path).ok()) {
    if (source.disk.exists(async::join_path(source.path, "CURRENT"))) return Kind::kMetadataStore;
    if (source.disk.exists(async::join_path(source.path, "db/CURRENT"))) return Kind::kKvStore;
    return make_error(ErrorCode::kInvalidConfig,
                      "{} is a directory: specify one of its files, or a metadata store ({})", source.path,
                      local_paths::kMetadataStore);
  }
  if (const auto kind = kind_of_name(source, name)) return *kind;
  constexpr size_t kEnough = 4 << 20;  // for the small files; of a segment the first header is enough
  const auto file = STROM_TRY(source.disk.open(source.path, async::OpenMode::kRead));
  Buffer begin(static_cast<size_t>(std::min<uint64_t>(kEnough, STROM_TRY(file->size()))));
  begin.resize(STROM_TRY(file->read(0, begin)));
  if (const auto kind = kind_of_content(begin)) return *kind;
  return make_error(
      ErrorCode::kInvalidConfig,
      "{} is not a Fluss or Strom data file: expected a segment (.log), an index (.index, .timeindex), a "
      "writer snapshot, a checkpoint, {}, a KV snapshot ({}), or a metadata store",
      source.path, local_paths::kDiskProperties, model::remote_paths::kSnapshotDocument);
}

Result<bool> print(const Arguments& arguments, Kind kind, const Source& source, Report& report) {
  switch (kind) {
    case Kind::kSegment:
      return dump::segment(source, arguments.rows, report);
    case Kind::kOffsetIndex:
      return dump::offset_index(source, report);
    case Kind::kTimeIndex:
      return dump::time_index(source, report);
    case Kind::kRecordTimes:
      return dump::record_times(source, report);
    case Kind::kWriterSnapshot:
      return dump::writer_snapshot(source, report);
    case Kind::kOffsetCheckpoint:
      return dump::offset_checkpoint(source, report);
    case Kind::kDiskProperties:
      return dump::disk_properties(source, report);
    case Kind::kIncarnation:
      return dump::incarnation(source, report);
    case Kind::kJournal:
      return dump::journal(source, report);
    case Kind::kClusterMarker:
      return dump::cluster_marker(source, report);
    case Kind::kMarker:
      return dump::marker(source, report);
    case Kind::kKvSnapshot:
      return dump::kv_snapshot(source, report);
    case Kind::kKvStore:
      return dump::kv_store(source, arguments.rows, report);
    case Kind::kMetadataStore:
      return dump::metadata_store(source, report);
    case Kind::kMetadataArchive:
      return dump::metadata_archive(source, report);
  }
  STROM_CHECK(false, "kind {}", static_cast<int>(kind));
}

Result<bool> run(const Arguments& arguments) {
  const auto disk = async::make_posix_disk();
  const std::string path = arguments.path.size() > 1 && arguments.path.ends_with('/')
                               ? arguments.path.substr(0, arguments.path.size() - 1)
                               : arguments.path;
  const std::string name = path.substr(path.rfind('/') + 1);
  const Source source{*disk, path, local_paths::parse_log_file(name)};
  const Kind kind = STROM_TRY(recognise(source, name));
  if (arguments.rows.wanted && kind != Kind::kSegment && kind != Kind::kKvStore)
    return make_error(ErrorCode::kInvalidConfig, "--rows requires a log segment or a KV store, found {}",
                      path);
  Report report(arguments.output, stdout);
  const bool whole = STROM_TRY(print(arguments, kind, source, report));
  report.finish();
  return whole;
}

}  // namespace

Command add_dump_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand(
      "dump", "Print a file from a Strom or Fluss data directory. Exits with status 1 if it is corrupt.");
  command
      ->add_option("FILE", arguments->path,
                   "Path of a segment, index, snapshot, checkpoint, journal, KV store or metadata store.")
      ->required();
  add_output_option(*command, arguments->output);
  command->add_flag("--rows", arguments->rows.wanted, "Also print the rows of a segment or a KV store.");
  command
      ->add_option("--schema", arguments->rows.schema_file,
                   "File with the table's schema in Fluss's JSON format, for --rows. Default: the schema in "
                   "the data directory's metadata store.")
      ->check(CLI::ExistingFile);
  command
      ->add_flag("--live-schema", arguments->rows.live_schema,
                 "Get the schemas for --rows from the running cluster at --server.")
      ->excludes("--schema");
  add_server_options(*command, arguments->rows.server);
  const std::map<std::string, model::LogFormat> formats{{"arrow", model::LogFormat::kArrow},
                                                        {"indexed", model::LogFormat::kIndexed},
                                                        {"compacted", model::LogFormat::kCompacted}};
  command
      ->add_option("--log-format", arguments->rows.log_format,
                   "Log format of the table, for use with --schema.")
      ->transform(choice_of(formats, CLI::ignore_case).description("{arrow,indexed,compacted}"));
  return [arguments] {
    const auto whole = run(*arguments);
    std::fflush(stdout);
    if (!whole.ok()) fmt::print(stderr, "strom dump: {}\n", whole.error().message);
    return whole.ok() && *whole ? 0 : 1;
  };
}

}  // namespace strom::app

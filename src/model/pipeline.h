// Ingest pipelines: the definition that a user gives, the checkpoint that its worker stores, and the report
// that the worker sends. Values only; any thread. Format: docs/formats/pipelines.md. Fluss has no
// counterpart. Each parse_json() fails with kInvalidConfig, and ignores unknown members.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "model/ids.h"
#include "model/node_paths.h"
#include "model/pipeline_cut.h"
#include "model/pipeline_repair.h"
#include "model/properties.h"
#include "model/shared_document.h"
#include "model/table_path.h"

namespace strom::model {

// The parts that only a mirror has. See mirror_report.h and mirror_promotion.h.
struct MirrorLags;
struct MirrorOrders;
struct MirrorPlan;
struct MirrorProgress;
struct MirrorReport;

inline constexpr size_t kMaxPipelines = 64;
inline constexpr size_t kMaxPipelineTables = 1000;
inline constexpr size_t kMaxPipelineBytes = 256 << 10;            // of Pipeline::to_json()
inline constexpr size_t kMaxPipelineCheckpointBytes = 700 << 10;  // of PipelineCheckpoint::to_json()
inline constexpr int32_t kSourceIdsPerPipeline = 1 << 16;

// The parents of one node per pipeline name, which holds a Pipeline or a PipelineCheckpoint.
inline constexpr std::string_view kPipelinesNode = node_paths::kPipelines;
inline constexpr std::string_view kPipelineCheckpointsNode = node_paths::kPipelineCheckpoints;

// Keys of Pipeline::settings. Each is also the flag of `strom ingest create` and `strom ingest alter` that
// sets it. Pipeline::validate() has checked the values. The first value listed applies if a key is absent.
// More keys are in pipeline_registry.h and pipeline_rules.h.
namespace pipeline_setting {
inline constexpr std::string_view kPasswordFile = "password-file";  // an absolute path on the server
inline constexpr std::string_view kCaFile = "source-ca-file";       // likewise
inline constexpr std::string_view kCertificateFile = "source-cert-file";
inline constexpr std::string_view kKeyFile = "source-key-file";
inline constexpr std::string_view kOnBadValue = "on-bad-value";  // stop, null
// Only for topics.
inline constexpr std::string_view kFormat = "format";  // json, connect-json, registry
// Chosen by the source if absent; string, bytes, int, long, or one of the formats.
inline constexpr std::string_view kKeyFormat = "key-format";
inline constexpr std::string_view kMode = "mode";  // append, upsert, debezium, or kMirrorMode
// Depends on the mode if absent; dead-letter, stop.
inline constexpr std::string_view kOnBadRecord = "on-bad-record";
inline constexpr std::string_view kUnchangedPlaceholder = "unchanged-placeholder";
inline constexpr std::string_view kKafkaPrefix = "kafka.";  // followed by the key of a --kafka-property
// Only for mirrors.
inline constexpr std::string_view kGroups = "groups";                   // a regular expression, as for topics
inline constexpr std::string_view kWithoutHistory = "without-history";  // false, true
inline constexpr std::string_view kWithDeletedRows = "with-deleted-rows";  // false, true
inline constexpr std::string_view kRebuild =
    "rebuild";  // the replacement's ID; see rebuild.h. It has no flag.
}  // namespace pipeline_setting

inline constexpr std::string_view kMirrorMode = "mirror";

enum class PipelineSource : uint8_t { kOwnTopics, kKafka, kPostgres, kMySql, kFluss };

// SCHEME://[USER@]HOST[:PORT][,HOST[:PORT]...][/DATABASE][?KEY=VALUE&...], with percent escapes decoded. The
// schemes are postgres, postgresql, mysql, mariadb, kafka and fluss. The empty text names this cluster: its
// tables for a mirror, and otherwise its topics.
struct SourceUrl {
  struct Host {
    std::string name;   // an IPv6 address has no brackets
    uint16_t port = 0;  // the scheme's default if the URL has none
  };
  PipelineSource kind = PipelineSource::kOwnTopics;
  std::string user = {};
  std::vector<Host> hosts = {};  // exactly one for MySQL
  std::string database = {};
  Properties parameters = {};  // the source's check must refuse those that it does not know

  // Fails with kInvalidConfig, also if the URL holds a password. The error never quotes the text.
  static Result<SourceUrl> parse(std::string_view text);
};

struct Pipeline {
  // Given by the user.
  std::string name;
  std::string from = {};  // a SourceUrl
  // Of all target tables; the worker creates it. It is empty in a mirror of topics, and in one whose targets
  // keep the databases of their sources.
  std::string database = {};
  // The patterns of --tables, or the regular expressions of --topics. Empty selects all tables of a database.
  std::vector<std::string> include = {};
  std::vector<std::string> exclude = {};  // in the same syntax
  Properties settings = {};
  // For new target tables. As in `strom table create`, keys without the prefix `table.` are custom.
  Properties table_properties = {};
  std::optional<int32_t> buckets = {};
  bool auto_buckets = false;  // Without `buckets`, the size of a database's table decides.

  // Set by the coordinator.
  std::string id = {};  // 16 random hexadecimal digits
  // The pipeline owns kSourceIdsPerPipeline source IDs from this one on, all above 0 and below 2^28.
  int32_t first_source_id = 0;
  Timestamp created = {};
  // Starts at 1, and grows with each change. Every change restarts the worker, which then retries its stopped
  // tables.
  int64_t revision = 0;
  bool paused = false;
  std::string pause_reason = {};  // empty if a user paused it
  // It was restored from a backup and not resumed since, so its slot may belong to a cluster that still runs.
  bool restored = false;
  int64_t resync_all = 0;                             // the revision of the last resync of everything, or 0
  std::map<std::string, int64_t> resync_tables = {};  // later resyncs, by target table
  // A request does not change the revision, so a running worker gets it in its IngestOrders.
  VerifyRequests verify = {};

  // Requires a valid `from`.
  PipelineSource source() const;
  bool reads_topics() const;    // into typed tables, or as a mirror
  bool reads_database() const;  // PostgreSQL or MySQL
  // Whether it has kMirrorMode. A mirror that does not read topics reads tables.
  bool mirrors() const;
  // Returns the path of a target that is named as in PipelineTable::table. That of a rebuild is a successor.
  TablePath target_path(std::string_view table) const;
  std::string setting(std::string_view key, std::string_view absent = {}) const;
  // Returns the revision of the last resync that covers this target table, or 0. The worker keeps it in the
  // checkpoint, and resyncs the table when it has grown.
  int64_t resync_revision(const std::string& table) const;
  // Returns the name of the replication slot and the publication: [a-z0-9_]{1,63}, and unique by the ID.
  std::string slot_name() const;

  // Checks what the user gives. Fails with kInvalidConfig, without quoting anything that may be a secret.
  Status validate() const;
  std::string to_json() const;
  static Result<Pipeline> parse_json(std::string_view text);
  friend bool operator==(const Pipeline&, const Pipeline&) = default;
};

struct PipelineTable {
  std::string source;  // "public.orders", or a topic
  std::string table;   // the target: TABLE in the pipeline's database, or DATABASE.TABLE for a mirror
  friend bool operator==(const PipelineTable&, const PipelineTable&) = default;
};

struct PipelineCheckpoint {
  // The coordinator stores a checkpoint only if this is one more than the stored version. It writes version 0
  // itself, with the tables and the state that the source check found.
  int64_t version = 0;
  Timestamp time = {};  // set by the coordinator
  // The tables that this pipeline owns, dead-letter tables included. The worker must store a checkpoint that
  // lists a table before it creates or writes that table.
  std::vector<PipelineTable> tables = {};
  // For the cluster's own topics: the offset of each partition from which retention must keep the log.
  std::map<TableId, std::vector<Offset>> topic_offsets = {};
  // The worker's own versioned document, in UTF-8. The coordinator does not read it.
  std::string state = {};
  SharedDocument<MirrorLags> mirror = {};  // set by the coordinator

  std::string to_json() const;
  static Result<PipelineCheckpoint> parse_json(std::string_view text);
  friend bool operator==(const PipelineCheckpoint&, const PipelineCheckpoint&) = default;
};

enum class IngestTableState : uint8_t {
  kWaiting,     // for its copy, or for its first record
  kCopying,     // includes being emptied for a resync
  kCatchingUp,  // copied, but not yet consistent
  kStreaming,
  kStopped,
};
std::string_view to_string(IngestTableState state);

// The last sync that a target or a consumer group has reached. See IngestHeartbeat::sync_reached.
struct SyncResult {
  int64_t number = 0;
  std::string error = {};     // why that sync has failed for it, although it goes on
  std::string retrying = {};  // the error that holds up a consumer group's next sync
  friend bool operator==(const SyncResult&, const SyncResult&) = default;
};

// One of IngestTableReport::notes.
inline constexpr std::string_view kClientWroteNote =
    "client_wrote: it may differ from its source, because a client has written to it";

struct IngestTableReport {
  std::string source;
  std::string table;
  IngestTableState state = IngestTableState::kWaiting;
  int64_t copied_rows = 0;
  std::optional<int64_t> estimated_rows = {};  // of the whole copy
  // These counts may start at 0 with each worker.
  int64_t changes = 0;
  int64_t dead_letters = 0;
  int64_t nulled_values = 0;
  std::string error = {};  // why it is stopped, with the remedy

  // The rest is only for databases, and quotes no row. A table stays kStreaming during a pass.
  std::string unverified = {};                   // why its rows may differ from the source until a pass ends
  std::optional<PassProgress> pass = {};         // the pass that runs or waits
  std::optional<PassFindings> last_pass = {};    // of any kind
  std::optional<PassFindings> last_verify = {};  // the answer to the last VerifyRequest
  int64_t repaired_rows = 0;                     // written or deleted by all passes
  bool source_gone = false;  // The source table was dropped or renamed. The state stays kStreaming.
  std::vector<std::string> notes = {};  // lasting facts, such as children that are left out
  SharedDocument<MirrorProgress> mirror = {};

  std::string retrying = {};       // why it does not advance, although it is not stopped
  std::optional<Millis> lag = {};  // of a typed topic; see PipelineReport::lag
  SyncResult sync = {};

  // Returns whether the last pass left differences in a table that still follows its source.
  bool differs() const;
  friend bool operator==(const IngestTableReport&, const IngestTableReport&) = default;
};

// A risk in the source. It appears in `strom ingest status` and `strom doctor`.
struct SourceWarning {
  std::string code;  // such as "retained_wal"
  std::string message;
  std::string remedy = {};
  bool urgent = false;  // it also turns the cluster's health yellow
  friend bool operator==(const SourceWarning&, const SourceWarning&) = default;
};

struct PipelineReport {
  std::vector<IngestTableReport> tables = {};
  // The age of the oldest change that has not arrived: 0 if there is none, and absent if it is unknown.
  std::optional<Millis> lag = {};
  std::optional<int64_t> lag_records = {};     // of topics
  std::optional<int64_t> retained_bytes = {};  // of log that the source keeps for this pipeline
  std::string position = {};                   // in the source's notation, for display
  std::string error = {};                      // why the pipeline does not advance, with the remedy
  bool needs_user = false;                     // retrying cannot end `error`, so `sync` fails at once
  std::vector<SourceWarning> warnings = {};
  SharedDocument<MirrorReport> mirror = {};
  bool only_targets_fail =
      false;                // `error` repeats the first IngestTableReport::retrying. Other targets go on.
  int64_t listed_sync = 0;  // `tables` has all that the source had when this sync was requested.

  // Returns `error` if it holds up all targets, and otherwise an empty string.
  std::string_view common_error() const { return only_targets_fail ? "" : std::string_view(error); }
  // Returns why this target does not advance although it is not stopped, or an empty string.
  std::string_view error_of(const IngestTableReport& table) const {
    return only_targets_fail ? table.retrying : error;
  }
  std::string to_json() const;
  static Result<PipelineReport> parse_json(std::string_view text);
  friend bool operator==(const PipelineReport&, const PipelineReport&) = default;
};

// The one line on the standard input of `strom-lake ingest-check`, `ingest-drop` and `ingest-worker`.
struct IngestJob {
  Pipeline pipeline;
  PipelineCheckpoint checkpoint = {};  // the stored one; empty for the check of a new pipeline
  std::string server = {};             // HOST:PORT of the cluster
  std::string worker = {};             // the name for heartbeats
  // The login for rpc::take_login(), and those of the server's strom.ingest.*, strom.registry.* and
  // strom.logging.level that are set.
  Properties options = {};
  Properties lake = {};  // the options of the lake catalogs, secrets included; only for a database or tables
  bool can_repair = false;  // Only for a worker: the cluster uses the feature ingest-repair.
  SharedDocument<MirrorOrders> mirror = {};

  std::string to_json() const;
  static Result<IngestJob> parse_json(std::string_view text);
  friend bool operator==(const IngestJob&, const IngestJob&) = default;
};

// The values of PlannedTable::action. Readers accept others.
namespace plan_action {
inline constexpr std::string_view kMirror = "mirror";  // into a primary-key table
inline constexpr std::string_view kAppend = "append";  // into a log table
inline constexpr std::string_view kSkip = "skip";
inline constexpr std::string_view kRefuse = "refuse";  // The check fails.
}  // namespace plan_action

struct PlannedColumn {
  std::string name;
  std::string type;  // in the target
  friend bool operator==(const PlannedColumn&, const PlannedColumn&) = default;
};

// What a database pipeline will do with one table that it selects.
struct PlannedTable {
  std::string source;
  std::string table = {};  // empty if it is skipped
  std::string action = std::string(plan_action::kMirror);
  std::vector<std::string> key = {};
  std::string key_origin = {};  // such as "primary key", "unique index users_email" or "--key"
  std::vector<std::string> bucket_key = {};
  std::vector<std::string> excluded_columns = {};
  std::vector<PlannedColumn> retyped_columns = {};  // by --column-type, or widened for the lake
  std::optional<int64_t> estimated_rows = {};
  std::vector<std::string> notes = {};  // Only --dry-run prints them, so add a warning for what matters.
  std::string descriptor = {};  // the JSON of a target that does not exist yet; only for the coordinator
  friend bool operator==(const PlannedTable&, const PlannedTable&) = default;
};

// The one line on the standard output of `ingest-check`, `ingest-drop` and `ingest-paused`. The
// check leaves nothing in the source or the cluster. The drop succeeds if there is nothing to remove.
struct IngestJobResult {
  std::string error = {};                  // empty on success; may have several lines
  std::vector<PipelineTable> tables = {};  // what the check found, without skipped tables
  std::vector<SourceWarning> warnings = {};
  std::vector<PlannedTable> plan = {};          // of the check of a database
  std::vector<IngestTableReport> reports = {};  // what `ingest-paused` read in the checkpoint
  int64_t verify_request = 0;                   // The coordinator sets it for PipelineAction::kVerify.
  std::vector<SourceWarning> notices = {};      // the coordinator's, on the effects of the change
  SharedDocument<MirrorPlan> mirror = {};
  std::string state = {};  // The check of a new pipeline may give its first PipelineCheckpoint::state.

  std::string to_json() const;
  static Result<IngestJobResult> parse_json(std::string_view text);
  friend bool operator==(const IngestJobResult&, const IngestJobResult&) = default;
};

// A worker sends one about every 200 ms, from its start on. It is replaced after strom.ingest.worker-timeout
// without one, so it must stop sending them if its work hangs.
struct IngestHeartbeat {
  std::string pipeline;  // the name
  std::string worker;
  std::optional<PipelineReport> report = {};          // absent if it has not changed
  std::optional<PipelineCheckpoint> checkpoint = {};  // to store; repeating the stored one succeeds
  // The highest IngestOrders::sync_requested for which this holds: the worker read the source's tables and
  // log end after it got that number, and each table that is not stopped is consistent and acknowledged up to
  // there. The report must be at least as new.
  int64_t sync_reached = 0;
  int64_t verify_seen = 0;            // the worker's VerifyRequests::last
  int64_t mirror_seen = 0;            // the worker's MirrorOrders::version
  std::optional<CutUpdate> cut = {};  // absent if the coordinator has the last one
};

struct IngestOrders {
  bool replaced = false;  // nothing was stored, and the worker must exit
  int64_t sync_requested = 0;
  // If not empty, the checkpoint was not stored, because it lists these tables of other pipelines. The values
  // are the owners' names. The worker reports such a table as stopped, and checkpoints without it.
  std::map<std::string, std::string> foreign_tables = {};
  std::optional<VerifyRequests> verify = {};  // absent if the worker has seen them
  SharedDocument<MirrorOrders> mirror = {};   // absent if the worker has seen them
  int64_t probe_requested = 0;  // It grows when a reader waits for a commit that the last cut lacks.
  bool lacks_cut = false;  // The coordinator has ignored the heartbeat's cut, because it has another base.
};

}  // namespace strom::model

// What the worker of a mirror reports, and what its check plans. These are the members `mirror` of the
// documents in model/pipeline.h. Values only; any thread. Format: docs/formats/pipelines.md. Fluss has no
// counterpart.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/mirror_promotion.h"
#include "model/pipeline.h"
#include "model/properties.h"

namespace strom::model {

// One target, in its IngestTableReport. That has the state, the error and the notes, and as copied_rows and
// estimated_rows the progress of the first copy.
struct MirrorProgress {
  // --- The driver sets these.
  std::optional<int64_t> lag_records = {};  // absent until the source has responded
  std::optional<Millis> lag = {};           // since the target last had everything; 0 if it has now
  std::vector<ShardRange> gaps = {};        // records that expired before the first copy reached them
  // Partitions that the source has dropped or recreated. A user may drop those of the target.
  std::vector<std::string> released_partitions = {};

  // --- ingest::topic_mirror::PromotionGate sets these.
  bool ready = false;          // A promotion would succeed.
  std::string not_ready = {};  // why not, with the offsets and the remedy
  int64_t request = 0;         // the number in MirrorOrders::requests that the next members refer to
  bool refused = false;        // `not_ready` does not end by waiting, for example while producers write
  bool failing = false;        // `not_ready` is an error, which may pass
  bool held = false;           // The worker writes nothing more until the request ends or changes its number.
  std::optional<ShardOffsets> final_offsets = {};  // present while the coordinator may commit
  std::vector<ShardRange> late = {};               // after the promotion, what only the source has

  // --- The coordinator sets this, and moves `late` into it.
  std::optional<Promotion> promotion = {};
  friend bool operator==(const MirrorProgress&, const MirrorProgress&) = default;
};

// The values of MirroredGroup::state. Readers accept others.
namespace mirrored_group {
inline constexpr std::string_view kCopied = "copied";
inline constexpr std::string_view kBehind = "behind";  // An offset waits at the target's end.
inline constexpr std::string_view kMoved = "moved";    // It has had a member or a commit in this cluster.
inline constexpr std::string_view kActiveOnBoth = "active-on-both";
inline constexpr std::string_view kFailed = "failed";
}  // namespace mirrored_group

struct MirroredGroup {
  std::string id;
  std::string state = std::string(mirrored_group::kCopied);
  std::string detail = {};
  friend bool operator==(const MirroredGroup&, const MirroredGroup&) = default;
};

struct MirroredGroups {
  int64_t copied = 0;
  int64_t behind = 0;
  int64_t moved = 0;
  int64_t active_on_both = 0;
  int64_t failed = 0;
  std::vector<MirroredGroup> groups = {};  // the first few, beginning with those that need attention
  std::optional<Timestamp> synced = {};    // the start of the last complete round
  std::string error = {};
  friend bool operator==(const MirroredGroups&, const MirroredGroups&) = default;
};

struct MirroredSchemas {
  int64_t subjects = 0;
  int64_t versions = 0;                  // that both sides have
  int64_t pending = 0;                   // versions that are still to be imported
  int64_t skipped = 0;                   // versions that cannot carry over
  std::optional<Timestamp> synced = {};  // the start of the last complete round
  std::string error = {};
  friend bool operator==(const MirroredSchemas&, const MirroredSchemas&) = default;
};

// The code of the warning that replaces the error of a pipeline whose targets are all promoted.
inline constexpr std::string_view kSourceUnwatched = "source_unwatched";

// The whole pipeline, in its PipelineReport.
struct MirrorReport {
  std::optional<MirroredGroups> groups = {};    // with --groups
  std::optional<MirroredSchemas> schemas = {};  // with --registry
  std::string sync_waits_for = {};              // A sync that times out prints it.
  // The syncs up to this number fail with `sync_error`, although the pipeline goes on.
  int64_t failed_sync = 0;
  std::string sync_error = {};
  std::map<std::string, SyncResult> group_syncs = {};  // of MirrorOrders::groups
  friend bool operator==(const MirrorReport&, const MirrorReport&) = default;
};

// The values of PlannedTarget::action. Readers accept others.
namespace mirror_action {
inline constexpr std::string_view kCreate = "create";
inline constexpr std::string_view kAdopt = "adopt";  // It exists, and is empty.
inline constexpr std::string_view kKeep = "keep";    // The pipeline has it already, promoted or not.
inline constexpr std::string_view kSkip = "skip";
inline constexpr std::string_view kRefuse = "refuse";  // A finding that blocks says why.
}  // namespace mirror_action

struct PlannedTarget {
  std::string source;      // a topic, or DATABASE.TABLE
  std::string table = {};  // DATABASE.TABLE; empty if it is skipped
  std::string action = std::string(mirror_action::kCreate);
  int32_t source_buckets = 0;
  int32_t buckets = 0;
  std::optional<int64_t> partitions = {};  // of a partitioned table
  std::optional<int64_t> estimated_records = {};
  Properties settings = {};             // as users of this kind of target know them
  std::vector<std::string> notes = {};  // Only --dry-run prints them, so add a finding for what matters.
  std::string descriptor = {};  // the JSON of a new target, which the coordinator validates and removes
  friend bool operator==(const PlannedTarget&, const PlannedTarget&) = default;
};

struct PlannedGroup {
  std::string id;
  std::string type = {};
  std::string action = "copy";  // or "skip"
  std::vector<std::string> topics = {};
  std::string note = {};
  friend bool operator==(const PlannedGroup&, const PlannedGroup&) = default;
};

// Something that would not carry over.
struct MirrorFinding {
  std::string code;     // for scripts, such as "log_append_time"
  std::string subject;  // such as "topic orders" or "group billing"; empty for the whole source
  std::string message;  // does not repeat the subject
  std::string remedy = {};
  bool blocks = false;  // The pipeline is not created or altered.
  friend bool operator==(const MirrorFinding&, const MirrorFinding&) = default;
};

// What the check found, in its IngestJobResult. The check returns findings that block here rather than as an
// error, so that --dry-run shows all of them with the plan. `create` and `alter` print the findings too.
struct MirrorPlan {
  std::vector<PlannedTarget> targets = {};
  std::vector<PlannedGroup> groups = {};
  std::vector<std::string> subjects = {};
  std::vector<MirrorFinding> findings = {};
  friend bool operator==(const MirrorPlan&, const MirrorPlan&) = default;
};

}  // namespace strom::model

// The JSON forms of model/pipeline.h and model/pipeline_status.h. Each type lists its members once, for both
// directions.
#include <algorithm>
#include <charconv>
#include <utility>

#include <nlohmann/json.hpp>

#include "model/json.h"
#include "model/mirror_report.h"
#include "model/pipeline_rules.h"
#include "model/pipeline_status.h"
#include "model/promotion_request.h"

namespace strom::model {

namespace {

constexpr int64_t kPipelineFormat = 1;
// An older strom-lake refuses this format. It would otherwise ignore the rules, and copy excluded columns.
constexpr int64_t kJobWithRulesFormat = 2;
// An older strom-lake refuses this one too. It would otherwise decode the records of a mirror's topics.
constexpr int64_t kMirrorJobFormat = 3;
// An older worker would ignore --include-columns.
constexpr int64_t kColumnListJobFormat = 4;

template <class T, class Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;

// Such a member is not written while it is empty, which keeps the reports of many tables small.
template <class T>
void visit_if_set(auto& visit, const char* name, T& member) {
  if (!std::is_const_v<T> || member != T{}) visit(name, member);
}

void members(Is<VerifyRequest> auto& value, auto visit) {
  visit("number", value.number);
  visit("full_speed", value.full_speed);
}

void members(Is<VerifyRequests> auto& value, auto visit) {
  visit("last", value.last);
  visit("all", value.all);
  visit("tables", value.tables);
}

void members(Is<PassProgress> auto& value, auto visit) {
  visit("step", value.step);
  visit("repairs", value.repairs);
  visit("rows", value.rows);
}

void members(Is<PassFindings> auto& value, auto visit) {
  visit("time", value.time);
  visit("request", value.request);
  visit("repaired", value.repaired);
  visit("compared", value.compared);
  visit("missing", value.missing);
  visit("different", value.different);
  visit("extra", value.extra);
  visit("kept", value.kept);
  visit("skipped", value.skipped);
}

void members(Is<PlannedColumn> auto& value, auto visit) {
  visit("name", value.name);
  visit("type", value.type);
}

void members(Is<PlannedTable> auto& value, auto visit) {
  visit("source", value.source);
  visit("table", value.table);
  visit("action", value.action);
  visit("key", value.key);
  visit("key_origin", value.key_origin);
  visit("bucket_key", value.bucket_key);
  visit("excluded_columns", value.excluded_columns);
  visit("retyped_columns", value.retyped_columns);
  visit("estimated_rows", value.estimated_rows);
  visit("notes", value.notes);
  visit("descriptor", value.descriptor);
}

void members(Is<ShardRange> auto& value, auto visit) {
  visit("shard", value.shard);
  visit("from", value.from);
  visit("to", value.to);
}

void members(Is<KnownLag> auto& value, auto visit) {
  visit("records", value.records);
  visit("time", value.time);
}

void members(Is<MirrorLags> auto& value, auto visit) { visit("targets", value.targets); }

void members(Is<Promotion> auto& value, auto visit) {
  visit("time", value.time);
  visit("table_id", value.table_id);
  visit("forced", value.forced);
  visit("final_offsets", value.final_offsets);
  visit_if_set(visit, "lag", value.lag);
  visit("late", value.late);
  visit_if_set(visit, "accepted", value.accepted);
  visit_if_set(visit, "notes", value.notes);
}

void members(Is<MirrorOrders> auto& value, auto visit) {
  visit("version", value.version);
  visit("requests", value.requests);
  visit("promoted", value.promoted);
  visit_if_set(visit, "groups", value.groups);
}

void members(Is<SyncResult> auto& value, auto visit) {
  visit("number", value.number);
  visit_if_set(visit, "error", value.error);
  visit_if_set(visit, "retrying", value.retrying);
}

void members(Is<MirrorProgress> auto& value, auto visit) {
  visit("lag_records", value.lag_records);
  visit("lag_ms", value.lag);
  visit("gaps", value.gaps);
  visit_if_set(visit, "released_partitions", value.released_partitions);
  visit("ready", value.ready);
  visit("not_ready", value.not_ready);
  visit_if_set(visit, "request", value.request);
  visit_if_set(visit, "refused", value.refused);
  visit_if_set(visit, "failing", value.failing);
  visit_if_set(visit, "held", value.held);
  visit_if_set(visit, "final_offsets", value.final_offsets);
  visit_if_set(visit, "late", value.late);
  visit("promotion", value.promotion);
}

void members(Is<MirroredGroup> auto& value, auto visit) {
  visit("id", value.id);
  visit("state", value.state);
  visit("detail", value.detail);
}

void members(Is<MirroredGroups> auto& value, auto visit) {
  visit("copied", value.copied);
  visit("behind", value.behind);
  visit("moved", value.moved);
  visit("active_on_both", value.active_on_both);
  visit("failed", value.failed);
  visit("groups", value.groups);
  visit("synced", value.synced);
  visit("error", value.error);
}

void members(Is<MirroredSchemas> auto& value, auto visit) {
  visit("subjects", value.subjects);
  visit("versions", value.versions);
  visit("pending", value.pending);
  visit("skipped", value.skipped);
  visit("synced", value.synced);
  visit("error", value.error);
}

void members(Is<MirrorReport> auto& value, auto visit) {
  visit("groups", value.groups);
  visit("schemas", value.schemas);
  visit_if_set(visit, "sync_waits_for", value.sync_waits_for);
  visit_if_set(visit, "failed_sync", value.failed_sync);
  visit_if_set(visit, "sync_error", value.sync_error);
  visit_if_set(visit, "group_syncs", value.group_syncs);
}

void members(Is<PlannedGroup> auto& value, auto visit) {
  visit("id", value.id);
  visit("type", value.type);
  visit("action", value.action);
  visit("topics", value.topics);
  visit("note", value.note);
}

void members(Is<PlannedTarget> auto& value, auto visit) {
  visit("source", value.source);
  visit("table", value.table);
  visit("action", value.action);
  visit("source_buckets", value.source_buckets);
  visit("buckets", value.buckets);
  visit("partitions", value.partitions);
  visit("estimated_records", value.estimated_records);
  visit("settings", value.settings);
  visit("notes", value.notes);
  visit_if_set(visit, "descriptor", value.descriptor);
}

void members(Is<MirrorFinding> auto& value, auto visit) {
  visit("code", value.code);
  visit("subject", value.subject);
  visit("message", value.message);
  visit("remedy", value.remedy);
  visit("blocks", value.blocks);
}

void members(Is<MirrorPlan> auto& value, auto visit) {
  visit("targets", value.targets);
  visit("groups", value.groups);
  visit("subjects", value.subjects);
  visit("findings", value.findings);
}

void members(Is<PromotionRequest> auto& value, auto visit) {
  visit("pipeline", value.pipeline);
  visit("pipeline_id", value.pipeline_id);
  visit("targets", value.targets);
  visit("all", value.all);
  visit("force", value.force);
  visit("accept_late", value.accept_late);
  visit("withdraw", value.withdraw);
}

void members(Is<TargetOutcome> auto& value, auto visit) {
  visit("source", value.source);
  visit("table", value.table);
  visit("state", value.state);
  visit("reason", value.reason);
  visit("promotion", value.promotion);
}

void members(Is<PromotionResult> auto& value, auto visit) {
  visit("pipeline_id", value.pipeline_id);
  visit("topics", value.topics);
  visit("targets", value.targets);
  visit("confirmed", value.confirmed);
}

void members(Is<Pipeline> auto& value, auto visit) {
  visit("name", value.name);
  visit("from", value.from);
  visit("database", value.database);
  visit("include", value.include);
  visit("exclude", value.exclude);
  visit("settings", value.settings);
  visit("table_properties", value.table_properties);
  visit("buckets", value.buckets);
  visit("id", value.id);
  visit("first_source_id", value.first_source_id);
  visit("created", value.created);
  visit("revision", value.revision);
  visit("paused", value.paused);
  visit("pause_reason", value.pause_reason);
  visit("restored", value.restored);
  visit("resync_all", value.resync_all);
  visit("resync_tables", value.resync_tables);
  visit_if_set(visit, "verify", value.verify);
  visit_if_set(visit, "auto_buckets", value.auto_buckets);
}

void members(Is<PipelineTable> auto& value, auto visit) {
  visit("source", value.source);
  visit("table", value.table);
}

void members(Is<PipelineCheckpoint> auto& value, auto visit) {
  visit("version", value.version);
  visit("time", value.time);
  visit("tables", value.tables);
  visit("topic_offsets", value.topic_offsets);
  visit("state", value.state);
  visit_if_set(visit, "mirror", value.mirror);
}

void members(Is<IngestTableReport> auto& value, auto visit) {
  visit("source", value.source);
  visit("table", value.table);
  visit("state", value.state);
  visit("copied_rows", value.copied_rows);
  visit("estimated_rows", value.estimated_rows);
  visit("changes", value.changes);
  visit("dead_letters", value.dead_letters);
  visit("nulled_values", value.nulled_values);
  visit("error", value.error);
  visit_if_set(visit, "unverified", value.unverified);
  visit_if_set(visit, "pass", value.pass);
  visit_if_set(visit, "last_pass", value.last_pass);
  visit_if_set(visit, "last_verify", value.last_verify);
  visit_if_set(visit, "repaired_rows", value.repaired_rows);
  visit_if_set(visit, "source_gone", value.source_gone);
  visit_if_set(visit, "notes", value.notes);
  visit_if_set(visit, "retrying", value.retrying);
  visit_if_set(visit, "lag_ms", value.lag);
  visit_if_set(visit, "sync", value.sync);
  visit_if_set(visit, "mirror", value.mirror);
}

void members(Is<SourceWarning> auto& value, auto visit) {
  visit("code", value.code);
  visit("message", value.message);
  visit("remedy", value.remedy);
  visit("urgent", value.urgent);
}

void members(Is<PipelineReport> auto& value, auto visit) {
  visit("tables", value.tables);
  visit("lag_ms", value.lag);
  visit("lag_records", value.lag_records);
  visit("retained_bytes", value.retained_bytes);
  visit("position", value.position);
  visit("error", value.error);
  visit("needs_user", value.needs_user);
  visit_if_set(visit, "only_targets_fail", value.only_targets_fail);
  visit_if_set(visit, "listed_sync", value.listed_sync);
  visit("warnings", value.warnings);
  visit_if_set(visit, "mirror", value.mirror);
}

void members(Is<IngestJob> auto& value, auto visit) {
  visit("pipeline", value.pipeline);
  visit("checkpoint", value.checkpoint);
  visit("server", value.server);
  visit("worker", value.worker);
  visit("options", value.options);
  visit("can_repair", value.can_repair);
  visit("lake", value.lake);
  visit_if_set(visit, "mirror", value.mirror);
}

void members(Is<IngestJobResult> auto& value, auto visit) {
  visit("error", value.error);
  visit("tables", value.tables);
  visit("warnings", value.warnings);
  visit_if_set(visit, "plan", value.plan);
  visit_if_set(visit, "reports", value.reports);
  visit_if_set(visit, "verify_request", value.verify_request);
  visit_if_set(visit, "notices", value.notices);
  visit_if_set(visit, "state", value.state);
  visit_if_set(visit, "mirror", value.mirror);
}

void members(Is<PipelineStatus> auto& value, auto visit) {
  visit("pipeline", value.pipeline);
  visit("report", value.report);
  visit("reported", value.reported);
  visit("lagging", value.lagging);
  visit("checkpointed", value.checkpointed);
  visit("worker_failures", value.worker_failures);
}

// The overloads of write() and read() are members so that they can call each other in any order. read()
// returns false if the JSON has another type. A member that is absent or null keeps its default.
struct PipelineCodec {
  static Json write(const std::string& value) { return value; }
  static Json write(bool value) { return value; }
  static Json write(int32_t value) { return value; }
  static Json write(int64_t value) { return value; }
  static Json write(Millis value) { return value.count(); }
  static Json write(IngestTableState value) { return to_string(value); }
  static Json write(const Properties& value) { return json_of(value); }
  template <class Tag>
  static Json write(const StrongCounter<Tag, int64_t>& number) {
    return number.value;
  }
  static Json write(TableId value) { return value.value; }
  template <class T>
  static Json write(const SharedDocument<T>& value) {
    return write(*value);
  }
  template <class T>
  static Json write(const std::optional<T>& value) {
    return value ? write(*value) : Json();
  }
  template <class T>
  static Json write(const std::vector<T>& values) {
    Json json = Json::array();
    for (const T& value : values) json.push_back(write(value));
    return json;
  }
  template <class Key, class T, class Order>
  static Json write(const std::map<Key, T, Order>& values) {
    Json json = Json::object();
    for (const auto& [key, value] : values) json[fmt::format("{}", key)] = write(value);
    return json;
  }
  template <class T>
  static Json write(const T& value) {
    Json json = Json::object();
    members(value, [&](const char* name, const auto& member) { json[name] = write(member); });
    return json;
  }

  static bool read_key(const std::string& text, std::string& key) {
    key = text;
    return true;
  }
  static bool read_key(const std::string& text, TableId& key) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), key.value);
    return error == std::errc() && end == text.data() + text.size();
  }
  static bool read(const Json& json, std::string& value) {
    if (json.is_string()) value = json.get<std::string>();
    return json.is_string();
  }
  static bool read(const Json& json, bool& value) {
    if (json.is_boolean()) value = json.get<bool>();
    return json.is_boolean();
  }
  static bool read(const Json& json, int64_t& value) {
    if (!json.is_number_integer()) return false;
    value = json.get<int64_t>();
    return value >= 0 || !json.is_number_unsigned();
  }
  static bool read(const Json& json, int32_t& value) {
    int64_t wide = 0;
    if (!read(json, wide) || !std::in_range<int32_t>(wide)) return false;
    value = static_cast<int32_t>(wide);
    return true;
  }
  static bool read(const Json& json, Millis& value) {
    int64_t count = 0;
    if (!read(json, count)) return false;
    value = Millis(count);
    return true;
  }
  static bool read(const Json& json, IngestTableState& value) {
    for (uint8_t state = 0; state <= std::to_underlying(IngestTableState::kStopped); ++state) {
      value = static_cast<IngestTableState>(state);
      if (json == write(value)) return true;
    }
    return false;
  }
  bool read(const Json& json, Properties& value) {
    std::map<std::string, std::string> entries;
    if (!read(json, entries)) return false;
    for (const auto& [key, text] : entries) value.set(key, text);
    return true;
  }
  template <class Tag>
  bool read(const Json& json, StrongCounter<Tag, int64_t>& number) {
    return read(json, number.value);
  }
  static bool read(const Json& json, TableId& value) { return read(json, value.value); }
  template <class T>
  bool read(const Json& json, SharedDocument<T>& value) {
    T content;
    if (!read(json, content)) return false;
    value.set(std::move(content));
    return true;
  }
  template <class T>
  bool read(const Json& json, std::optional<T>& value) {
    return read(json, value.emplace());
  }
  template <class T>
  bool read(const Json& json, std::vector<T>& values) {
    if (!json.is_array()) return false;
    for (const Json& element : json) {
      if (!read(element, values.emplace_back())) return false;
    }
    return true;
  }
  template <class Key, class T, class Order>
  bool read(const Json& json, std::map<Key, T, Order>& values) {
    if (!json.is_object()) return false;
    for (const auto& [text, element] : json.items()) {
      Key key;
      if (!read_key(text, key) || !read(element, values[key])) return false;
    }
    return true;
  }
  template <class T>
  bool read(const Json& json, T& value) {
    members(value, [&](const char* name, auto& member) {
      const auto found = json.find(name);
      if (found == json.end() || found->is_null()) return;
      if (!read(*found, member) && invalid_member.empty()) invalid_member = name;
    });
    return json.is_object() && invalid_member.empty();
  }

  std::string_view invalid_member;
};

template <class T>
std::string write_document(const T& value, int64_t format = kPipelineFormat) {
  Json json = PipelineCodec::write(value);
  json["format"] = format;
  return dump_json(json);
}

// The errors quote nothing, because a job holds the server's login.
template <class T>
Result<T> read_document(std::string_view text, std::string_view what, int64_t newest = kPipelineFormat) {
  const auto json = parse_json_object(text, ErrorCode::kInvalidConfig);
  if (!json.ok()) return make_error(ErrorCode::kInvalidConfig, "invalid {}: expected a JSON object", what);
  if (const auto format = json->find("format");
      format != json->end() && (!format->is_number() || *format < kPipelineFormat || *format > newest))
    return make_error(ErrorCode::kInvalidConfig, "the {} has an unknown format; upgrade Strom", what);
  T value;
  PipelineCodec codec;
  if (codec.read(*json, value)) return value;
  return make_error(ErrorCode::kInvalidConfig, "invalid {}: '{}' has the wrong type", what,
                    codec.invalid_member);
}

}  // namespace

std::string Pipeline::to_json() const { return write_document(*this); }
Result<Pipeline> Pipeline::parse_json(std::string_view text) {
  return read_document<Pipeline>(text, "pipeline");
}

std::string PipelineCheckpoint::to_json() const { return write_document(*this); }
Result<PipelineCheckpoint> PipelineCheckpoint::parse_json(std::string_view text) {
  return read_document<PipelineCheckpoint>(text, "pipeline checkpoint");
}

std::string PipelineReport::to_json() const { return write_document(*this); }
Result<PipelineReport> PipelineReport::parse_json(std::string_view text) {
  return read_document<PipelineReport>(text, "pipeline report");
}

std::string PipelineStatus::to_json() const { return write_document(*this); }
Result<PipelineStatus> PipelineStatus::parse_json(std::string_view text) {
  return read_document<PipelineStatus>(text, "pipeline status");
}

std::string IngestJob::to_json() const {
  if (pipeline.mirrors()) return write_document(*this, kMirrorJobFormat);
  if (pipeline.settings.contains(pipeline_setting::kIncludeColumns))
    return write_document(*this, kColumnListJobFormat);
  const bool has_rules = std::ranges::any_of(pipeline.settings, is_rule_setting, &Properties::Entry::first);
  return write_document(*this, has_rules ? kJobWithRulesFormat : kPipelineFormat);
}
Result<IngestJob> IngestJob::parse_json(std::string_view text) {
  IngestJob job = STROM_TRY(read_document<IngestJob>(text, "ingest job", kColumnListJobFormat));
  STROM_TRY(PipelineRules::parse(job.pipeline));
  return job;
}

std::string VerifyRequests::to_json() const { return write_document(*this); }
Result<VerifyRequests> VerifyRequests::parse_json(std::string_view text) {
  return read_document<VerifyRequests>(text, "list of verify requests");
}

std::string Promotion::to_json() const { return write_document(*this); }
Result<Promotion> Promotion::parse_json(std::string_view text) {
  return read_document<Promotion>(text, "promotion");
}

std::string MirrorOrders::to_json() const { return write_document(*this); }
Result<MirrorOrders> MirrorOrders::parse_json(std::string_view text) {
  return read_document<MirrorOrders>(text, "list of promotions");
}

std::string PromotionRequest::to_json() const { return write_document(*this); }
Result<PromotionRequest> PromotionRequest::parse_json(std::string_view text) {
  return read_document<PromotionRequest>(text, "promotion request");
}

std::string PromotionResult::to_json() const { return write_document(*this); }
Result<PromotionResult> PromotionResult::parse_json(std::string_view text) {
  return read_document<PromotionResult>(text, "result of a promotion");
}

std::string IngestJobResult::to_json() const { return write_document(*this); }
Result<IngestJobResult> IngestJobResult::parse_json(std::string_view text) {
  return read_document<IngestJobResult>(text, "result of an ingest job");
}

}  // namespace strom::model

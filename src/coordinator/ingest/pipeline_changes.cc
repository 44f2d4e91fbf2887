// The changes that users make to pipelines. One runs at a time per pipeline. Children run without a turn of
// writes_, so that an unreachable source delays no other pipeline's checkpoint.
#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/feature_gate.h"
#include "coordinator/ingest/mirror_rules.h"
#include "coordinator/ingest/pipelines.h"
#include "coordinator/ingest/release.h"
#include "coordinator/ingest/repair_rules.h"
#include "coordinator/ingest/rules.h"
#include "coordinator/ingest/targets.h"
#include "coordinator/replace/refill.h"
#include "model/pipeline_rules.h"
#include "model/rebuild.h"

namespace strom::coordinator {

using async::Task;
using model::IngestJobResult;
using model::Pipeline;

namespace {

// Together with the exit of a worker, this stays below the request timeout of clients.
constexpr Millis kIngestDropTimeout = std::chrono::seconds(20);

// An empty node may stem from an earlier release's topic mirror, so only its creator marks it. The version
// keeps that mark from replacing the write of a concurrent topic mirror.
Task<Status> require_mirror_feature(Coordinator& coordinator, bool reads_topics) {
  const std::string path = fmt::format("{}/{}", model::kFeaturesNode, model::feature::kMirrors);
  const bool was_used = STROM_CO_TRY(co_await coordinator.store().get(path)).has_value();
  STROM_CO_TRY(co_await require_feature(coordinator, model::feature::kMirrors));
  if (was_used && !reads_topics) co_return Status();
  std::vector<metastore::Operation> writes;
  writes.push_back(reads_topics ? metastore::Operation::put(path, {})
                                : metastore::Operation::set(path, to_buffer(model::kOnlyTableMirrors), 0));
  STROM_CO_TRY(co_await coordinator.store().commit(std::move(writes)));
  co_return Status();
}

Task<Status> require_rule_features(Coordinator& coordinator, const Pipeline& pipeline) {
  namespace setting = model::pipeline_setting;
  if (pipeline.settings.contains(setting::kIncludeColumns))
    STROM_CO_TRY(co_await require_feature(coordinator, model::feature::kIngestColumnLists));
  if (pipeline.settings.contains(setting::kTypes) || pipeline.settings.contains(setting::kClientWrites))
    STROM_CO_TRY(co_await require_feature(coordinator, model::feature::kLogicalTypes));
  co_return Status();
}

void set_switched_defaults(Pipeline& pipeline, const Options& options) {
  namespace setting = model::pipeline_setting;
  if (options.get(option::kIngestAutoBuckets) && !pipeline.buckets) pipeline.auto_buckets = true;
  if (options.get(option::kIngestSourceTypes))
    pipeline.settings.set(setting::kTypes, pipeline.setting(setting::kTypes, "source"));
  if (options.get(option::kIngestReadOnlyTargets))
    pipeline.settings.set(setting::kClientWrites, pipeline.setting(setting::kClientWrites, "refuse"));
}

// A table that was stopped before its first checkpoint is only in the report.
std::vector<model::PipelineTable> known_tables(const PipelineRunner& runner) {
  std::vector<model::PipelineTable> tables;
  const model::PipelineReport report = runner.status().report;
  tables.reserve(report.tables.size());
  for (const model::IngestTableReport& table : report.tables) tables.push_back({table.source, table.table});
  for (const model::PipelineTable& table : runner.checkpoint().tables) {
    if (!contains(tables, table)) tables.push_back(table);
  }
  return tables;
}

}  // namespace

Task<Result<IngestJobResult>> Pipelines::change(model::PipelineChange change) {
  if (context_.port == nullptr)
    co_return make_error(ErrorCode::kInvalidConfig, "this server cannot run pipelines");
  const std::string name = change.pipeline.name;
  if (changing_.size() >= model::kMaxPipelines || !changing_.insert(name).second)
    co_return make_error(ErrorCode::kInvalidConfig, "another change of the pipeline is in progress; retry");
  auto result = co_await apply(std::move(change));
  changing_.erase(name);
  co_return result;
}

Task<Result<IngestJobResult>> Pipelines::apply(model::PipelineChange change) {
  using enum model::PipelineAction;
  if (change.action == kCreate) co_return co_await create(std::move(change));
  const Runner runner = STROM_CO_TRY(find(change.pipeline.name));
  if (model::rebuild_of(runner->pipeline()) && change.action != kDrop && change.action != kPause &&
      change.action != kResume)
    co_return rebuild_refusal(runner->pipeline());
  if (change.action == kAlter) co_return co_await alter(*runner, std::move(change));
  if (change.action == kDrop) co_return co_await drop(*runner, change.force);
  if (change.action == kVerify) co_return co_await verify(*runner, std::move(change));
  Pipeline next = runner->pipeline();
  IngestJobResult result;
  if (change.action == kPause) {
    next.paused = true;
  } else if (change.action == kResume) {
    if (next.restored && !change.force && next.source() == model::PipelineSource::kPostgres) {
      co_return make_error(ErrorCode::kInvalidConfig,
                           "pipeline {} was restored, and would take the slot {} from the original cluster; "
                           "if that is gone, add --force",
                           next.name, next.slot_name());
    }
    next.paused = next.restored = false;
    next.pause_reason.clear();
  } else {
    next =
        STROM_CO_TRY(next.mirrors() ? with_mirror_resync(context_.coordinator.state(), *runner, change.tables)
                                    : with_resync(next, known_tables(*runner), change.tables));
    if (next.reads_database()) {
      const Status repairs = co_await require_feature(context_.coordinator, model::feature::kIngestRepair);
      if (repairs.code() == ErrorCode::kUnsupportedVersion)
        result.warnings.push_back(
            {"resync_empties", "this resync empties its tables first, because " + repairs.error().message});
      else
        STROM_CO_TRY(repairs);
    }
    if (next.paused) {
      result.warnings.push_back({"paused", "the pipeline is paused, so the resync has not begun",
                                 fmt::format("Run `strom ingest resume {}`.", next.name)});
    }
  }
  STROM_CO_TRY(co_await revise(*runner, std::move(next)));
  co_return result;
}

// The revision stays, so that a comparison interrupts neither the stream nor a copy.
Task<Result<IngestJobResult>> Pipelines::verify(PipelineRunner& runner, model::PipelineChange change) {
  Pipeline next = runner.pipeline();
  if (!next.reads_database())
    co_return make_error(ErrorCode::kInvalidConfig, "pipeline {} {}; only a database can be verified",
                         next.name, next.reads_topics() ? "reads topics" : "mirrors a cluster's tables");
  if (next.paused)
    co_return make_error(ErrorCode::kInvalidConfig,
                         "pipeline {0} is paused; run `strom ingest resume {0}` first", next.name);
  // An older coordinator drops the requests when it stores a pipeline. The time keeps the numbers growing.
  next.verify.last = std::max(next.verify.last + 1, context_.now().value);
  const model::VerifyRequest request{next.verify.last, change.full_speed};
  const std::vector<model::PipelineTable> known = known_tables(runner);
  std::erase_if(next.verify.tables, [&](const auto& entry) {
    return change.tables.empty() || std::ranges::count(known, entry.first, &model::PipelineTable::table) == 0;
  });
  IngestJobResult result{.verify_request = request.number};
  if (change.tables.empty()) {
    next.verify.all = request;
    result.tables = known;
  }
  for (const std::string& name : change.tables) {
    result.tables.push_back(STROM_CO_TRY(named_table(next, known, name)));
    next.verify.tables[result.tables.back().table] = request;
  }
  const auto turn = co_await writes_.next();
  STROM_CO_TRY(co_await store_.put(next));
  runner.set_verify_requests(std::move(next.verify));
  co_return result;
}

// Stores the next revision, and returns when the worker of the last one has exited.
Task<Status> Pipelines::revise(PipelineRunner& runner, Pipeline next) {
  ++next.revision;
  auto turn = co_await writes_.next();
  STROM_CO_TRY(co_await store_.put(next));
  log_info("coordinator", "changed a pipeline name={} revision={} paused={}", next.name, next.revision,
           next.paused);
  runner.set_pipeline(std::move(next));
  turn.end();
  context_.on_change();
  co_await runner.until_old_worker_exits();
  co_return Status();
}

Task<Result<IngestJobResult>> Pipelines::run_job(std::string subcommand, StoredPipeline stored,
                                                 Millis timeout) {
  STROM_CO_TRY(check_running());
  IngestJobResult result = co_await context_.port->run_ingest_job(
      std::move(subcommand), context_.job(std::move(stored)), scope_.deadline_after(timeout));
  STROM_CO_TRY(check_running());
  co_return result;
}

Status Pipelines::check_tables_are_free(const Pipeline& pipeline,
                                        const std::vector<model::PipelineTable>& tables) const {
  const Owners owners = other_owners(pipeline, tables);
  if (owners.empty()) return {};
  if (pipeline.mirrors()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{} belongs to pipeline {}; drop that pipeline, or leave the source out with --exclude",
                      owners.begin()->first, owners.begin()->second);
  }
  return make_error(ErrorCode::kInvalidConfig,
                    "table {}.{} belongs to pipeline {}; choose another --database, or leave the table out "
                    "with --exclude",
                    pipeline.database, owners.begin()->first, owners.begin()->second);
}

Task<Result<IngestJobResult>> Pipelines::check_source(StoredPipeline stored,
                                                      const model::PipelineChange& change) {
  IngestJobResult found = STROM_CO_TRY(co_await run_job("ingest-check", stored, change.check_timeout));
  STROM_CO_TRY(check_tables_are_free(stored.pipeline, found.tables));
  if (!found.error.empty()) co_return Error{ErrorCode::kInvalidConfig, std::move(found.error)};
  if (stored.pipeline.mirrors()) {
    STROM_CO_TRY(judge_mirror_plan(context_.coordinator, stored.pipeline, change.dry_run, found));
    co_return found;
  }
  STROM_CO_TRY(check_planned_targets(context_.coordinator, stored.pipeline, found.plan));
  STROM_CO_TRY(check_checkpoint_fits(stored.pipeline, found.tables.size(),
                                     context_.coordinator.settings().default_bucket_number));
  co_return found;
}

// Gives a new pipeline its defaults, checks its source, and enables the features that it needs.
Task<Result<IngestJobResult>> Pipelines::prepare(Pipeline& pipeline, const model::PipelineChange& change) {
  const Pipeline given = std::exchange(pipeline, with_repair_defaults(pipeline));
  IngestJobResult found = STROM_CO_TRY(co_await check_source({pipeline, {}}, change));
  found.notices = creation_notices(pipeline);
  if (change.dry_run) co_return found;
  if (pipeline.mirrors())
    STROM_CO_TRY(co_await require_mirror_feature(context_.coordinator, pipeline.reads_topics()));
  STROM_CO_TRY(co_await require_feature(context_.coordinator, model::feature::kIngest));
  STROM_CO_TRY(co_await require_rule_features(context_.coordinator, pipeline));
  if (!needs_repair_feature(pipeline)) co_return found;
  const Status repairs = co_await require_feature(context_.coordinator, model::feature::kIngestRepair);
  if (repairs.ok()) co_return found;
  if (repairs.code() != ErrorCode::kUnsupportedVersion || needs_repair_feature(given))
    co_return repairs.error();
  // During an upgrade an older coordinator may take over, so the pipeline gets only what that one knows.
  pipeline = given;
  found = STROM_CO_TRY(co_await check_source({pipeline, {}}, change));
  found.warnings.push_back(
      {"manual_repair",
       "the pipeline stops tables instead of repairing them, because " + repairs.error().message,
       fmt::format("Afterwards, run `strom ingest alter {} --repair auto --on-truncate delete`.",
                   pipeline.name)});
  co_return found;
}

Status Pipelines::check_rebuild(const Pipeline& pipeline) const {
  const TablePath path = model::rebuilt_path(pipeline);
  const TableState* table = context_.coordinator.state().find_table(path);
  if (table == nullptr || model::rebuild_pipeline_name(table->id()) != pipeline.name)
    return make_error(ErrorCode::kTableNotExist, "table {} was dropped or replaced", path);
  const Runner writer = writer_of(path);
  const std::string reason = writer != nullptr ? fmt::format("pipeline {} writes it", writer->pipeline().name)
                                               : why_no_refill(*table);
  if (reason.empty()) return {};
  return make_error(ErrorCode::kInvalidTable, "table {} cannot be rebuilt, because {}", path, reason);
}

Task<Result<IngestJobResult>> Pipelines::create(model::PipelineChange change) {
  StoredPipeline stored{with_definition({}, change.pipeline), {}};
  Pipeline& pipeline = stored.pipeline;
  STROM_CO_TRY(check_definition(context_.coordinator, pipeline));
  if (model::rebuild_of(pipeline)) STROM_CO_TRY(check_rebuild(pipeline));
  const auto options = context_.options().altered(context_.coordinator.state().config.entries);
  if (options.ok() && pipeline.reads_database()) set_switched_defaults(pipeline, *options);
  if (runners_.contains(pipeline.name)) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "pipeline {0} already exists; change it with `strom ingest alter {0}`",
                         pipeline.name);
  }
  pipeline.id = fmt::format("{:016x}", context_.runtime.random());
  pipeline.first_source_id = store_.next_source_ids();
  pipeline.created = context_.now();
  pipeline.revision = 1;
  IngestJobResult found = STROM_CO_TRY(co_await prepare(pipeline, change));
  if (change.dry_run) co_return found;
  const auto turn = co_await writes_.next();
  if (runners_.size() >= model::kMaxPipelines) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the cluster has {} pipelines, which is the limit; drop one", runners_.size());
  }
  STROM_CO_TRY(check_tables_are_free(pipeline, found.tables));
  stored.checkpoint = {.time = pipeline.created, .tables = found.tables};
  stored.checkpoint.state = std::exchange(found.state, {});
  STROM_CO_TRY(co_await store_.create(stored));
  log_info("coordinator", "created a pipeline name={} id={} tables={}", pipeline.name, pipeline.id,
           found.tables.size());
  add(std::move(stored));
  context_.on_change();
  co_return found;
}

Task<Result<IngestJobResult>> Pipelines::alter(PipelineRunner& runner, model::PipelineChange change) {
  const Pipeline current = runner.pipeline();
  STROM_CO_TRY(check_alteration(current, change.pipeline));
  Pipeline next = with_definition(current, change.pipeline);
  next.settings = STROM_CO_TRY(altered_settings(current, change));
  STROM_CO_TRY(check_definition(context_.coordinator, next));
  IngestJobResult found;
  if (change.dry_run || changes_source(current, next))
    found = STROM_CO_TRY(co_await check_source({next, runner.checkpoint()}, change));
  if (next.include != current.include || next.exclude != current.exclude) {
    if (next.mirrors()) STROM_CO_TRY(check_keeps_targets(context_.coordinator.state(), runner, found.tables));
    found.notices = departure_notices(next, runner.checkpoint().tables, found);
  }
  if (change.dry_run) co_return found;
  STROM_CO_TRY(co_await require_rule_features(context_.coordinator, next));
  if (needs_repair_feature(next))
    STROM_CO_TRY(co_await require_feature(context_.coordinator, model::feature::kIngestRepair));
  if (current.source() == model::PipelineSource::kPostgres && current.from != next.from) {
    found.warnings.push_back(source_remains(current));
    found.warnings.back().message.insert(0, "if the new URL names another server or database, ");
  }
  STROM_CO_TRY(co_await revise(runner, std::move(next)));
  co_return found;
}

// The pause is stored first, so that no worker creates the slot again if this coordinator fails midway.
Task<Result<IngestJobResult>> Pipelines::drop(PipelineRunner& runner, bool force) {
  Pipeline pipeline = runner.pipeline();
  IngestJobResult result;
  if (pipeline.mirrors() && !model::rebuild_of(pipeline))
    result.warnings = STROM_CO_TRY(check_mirror_drop(context_.coordinator.state(), runner, force));
  pipeline.paused = true;
  pipeline.pause_reason = "its drop has not finished";
  STROM_CO_TRY(co_await revise(runner, pipeline));
  if (pipeline.source() == model::PipelineSource::kPostgres) {  // the other sources keep nothing
    model::SourceWarning remains = source_remains(pipeline);
    if (pipeline.restored) {
      remains.message += "; they were kept because this cluster was restored, and the original may use them";
      result.warnings.push_back(remains);
    } else {
      result =
          STROM_CO_TRY(co_await run_job("ingest-drop", {pipeline, runner.checkpoint()}, kIngestDropTimeout));
    }
    if (!result.error.empty() && !force) {
      co_return make_error(
          ErrorCode::kInvalidConfig,
          "failed to clean up the source: {}\nPipeline {} is paused, and {}. Repeat the drop "
          "once the cause is corrected, or add --force to leave them there",
          result.error, pipeline.name, remains.message);
    }
    if (!std::exchange(result.error, {}).empty()) result.warnings.push_back(remains);
  }
  auto turn = co_await writes_.next();
  STROM_CO_TRY(co_await store_.remove(pipeline));
  runners_.erase(pipeline.name);
  turn.end();
  log_info("coordinator", "dropped a pipeline name={} id={}", pipeline.name, pipeline.id);
  context_.on_change();
  std::vector<model::PipelineTable> tables = runner.checkpoint().tables;
  co_await runner.stop();
  if (pipeline.reads_database()) {
    for (model::SourceWarning& warning :
         co_await release_targets(context_.coordinator, pipeline.database, std::move(tables)))
      result.warnings.push_back(std::move(warning));
  }
  // If this fails, keep_marks() or the next coordinator removes them.
  if (pipeline.mirrors()) (void)co_await remove_marks({.releases = stray_marks().releases});
  co_return result;
}

}  // namespace strom::coordinator

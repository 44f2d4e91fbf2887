#include "ingest/jobs.h"

#include "ingest/database/driver.h"
#include "ingest/database/state.h"
#include "ingest/database/table_plan.h"
#include "ingest/mysql/source.h"
#include "ingest/names.h"
#include "ingest/postgres/source.h"
#include "ingest/secrets.h"
#include "ingest/table_mirror/driver.h"
#include "ingest/topic/driver.h"
#include "ingest/topic_mirror/topics.h"
#include "kafka/config/settings.h"
#include "model/table_options.h"

namespace strom::ingest {

namespace {

bool mirrors_topics(const model::Pipeline& pipeline) { return pipeline.mirrors() && pipeline.reads_topics(); }

// Blocks. The password is read for each connection, so its file can be replaced while the pipeline runs.
// `seen` collects the names of the source's tables, selected or not.
Result<std::unique_ptr<Source>> open_database(const Worker& worker, ExcludedTables& excluded,
                                              std::set<SourceName>* seen = nullptr) {
  const model::Pipeline& pipeline = worker.pipeline();
  SourceOptions options;
  options.pipeline = pipeline;
  options.excluded = &excluded;
  options.url = STROM_TRY(model::SourceUrl::parse(pipeline.from));
  options.password = STROM_TRY(read_source_password(pipeline, worker.options()));
  options.selects = [&pipeline, seen](const SourceName& name) {
    if (seen != nullptr) seen->insert(name);
    return selects_table(pipeline, name);
  };
  if (options.url.kind == model::PipelineSource::kPostgres) return postgres::open_source(options);
  if (options.url.kind == model::PipelineSource::kMySql) return mysql::open_source(options);
  return make_error(ErrorCode::kInvalidConfig, "the source of pipeline {} is not supported", pipeline.name);
}

async::Task<Result<model::IngestJobResult>> check_any_source(Worker& worker) {
  if (mirrors_topics(worker.pipeline())) co_return co_await topic_mirror::check_topics(worker);
  if (worker.pipeline().reads_topics()) co_return co_await topic::check_topics(worker);
  if (worker.pipeline().mirrors()) co_return co_await table_mirror::check_tables(worker);
  ExcludedTables excluded = STROM_CO_TRY(database::load_excluded(worker.pipeline(), worker.checkpoint()));
  auto checked = co_await worker.blocking([&worker, &excluded]() -> Result<database::CheckedSource> {
    std::set<SourceName> existing;
    const auto source = STROM_TRY(open_database(worker, excluded, &existing));
    return database::check_source(*source, worker.pipeline(), worker.checkpoint(), existing,
                                  excluded.columns());
  });
  if (!checked.ok()) co_return checked.error();
  model::IngestJobResult result = STROM_CO_TRY(co_await database::plan_tables(worker, *std::move(checked)));
  // An excluded table or column may be renamed before the first worker runs.
  if (excluded.in_use() && worker.checkpoint().tables.empty()) {
    const database::State first{.source = {}, .tables = {}, .excluded = excluded.record()};
    result.state = first.to_json();
    if (result.state.size() > model::kMaxPipelineCheckpointBytes / 8)
      result.state = first.to_compressed_json();
  }
  co_return result;
}

}  // namespace

async::Task<Result<model::IngestJobResult>> check_pipeline(Worker& worker) {
  model::IngestJobResult result = STROM_CO_TRY(co_await check_any_source(worker));
  const model::Pipeline& pipeline = worker.pipeline();
  for (const auto& [key, value] : pipeline.table_properties) {
    if (model::is_table_property(key) || key.starts_with("strom.") || key.starts_with("paimon.") ||
        key.starts_with("iceberg.") ||
        (mirrors_topics(pipeline) && kafka::find_topic_setting(key) != nullptr))
      continue;
    result.warnings.push_back({"custom_property", fmt::format("--set {} only stores a custom property", key),
                               "The names of table options begin with `table.`."});
  }
  co_return result;
}

async::Task<Result<model::IngestJobResult>> drop_pipeline(Worker& worker) {
  return worker.blocking([&worker]() -> Result<model::IngestJobResult> {
    if (!worker.pipeline().reads_database()) return model::IngestJobResult{};
    ExcludedTables unused(worker.pipeline(), {}, {});
    const auto source = STROM_TRY(open_database(worker, unused));
    STROM_TRY(source->clean_up());
    return model::IngestJobResult{};
  });
}

async::Task<Result<model::IngestJobResult>> tend_paused_pipeline(Worker& worker) {
  return worker.blocking([&worker]() -> Result<model::IngestJobResult> {
    const model::Pipeline& pipeline = worker.pipeline();
    const database::State state = STROM_TRY(database::State::parse_json(worker.checkpoint().state));
    model::IngestJobResult result;
    std::ranges::transform(state.tables, std::back_inserter(result.reports), database::stored_report);
    // The publication of a restored pipeline may belong to a cluster that still runs.
    if (pipeline.restored || pipeline.source() != model::PipelineSource::kPostgres) return result;
    ExcludedTables unused(pipeline, {}, {});
    const auto source = open_database(worker, unused);
    if (const Status checked = source.ok() ? (*source)->unblock_writes() : source.error(); !checked.ok()) {
      result.warnings.push_back(
          {"publication_unchecked",
           "failed to check that the publication blocks no writes: " + checked.error().message});
    }
    return result;
  });
}

async::Task<Status> run_pipeline(Worker& worker) {
  if (mirrors_topics(worker.pipeline()))
    co_return co_await topic_mirror::run_topics(worker, topic_mirror::kafka_clients(worker));
  if (worker.pipeline().reads_topics()) co_return co_await topic::run_topics(worker);
  if (worker.pipeline().mirrors()) co_return co_await table_mirror::run_tables(worker);
  ExcludedTables excluded = STROM_CO_TRY(database::load_excluded(worker.pipeline(), worker.checkpoint()));
  auto opened = co_await worker.blocking([&worker, &excluded] { return open_database(worker, excluded); });
  if (!opened.ok()) co_return opened.error();
  Status ended = co_await database::run_tables(worker, **opened, excluded);
  // Closing a connection may block.
  (void)co_await worker.blocking([&opened] {
    opened->reset();
    return Status();
  });
  co_return ended;
}

}  // namespace strom::ingest

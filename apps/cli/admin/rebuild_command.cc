#include "cli/admin/rebuild_command.h"

#include "admin/replacement_notices.h"
#include "base/display_text.h"
#include "cli/ingest/pipeline_sync.h"
#include "client/ingest.h"
#include "client/refill.h"
#include "model/mirror_report.h"
#include "model/rebuild.h"
#include "text/progress.h"

namespace strom::app {

namespace {

using async::Deadline;
using model::IngestTableReport;

constexpr Millis kRebuildFailsFor = std::chrono::minutes(2);

struct RebuildArguments {
  ServerArguments server;
  std::string name;
  std::optional<int32_t> buckets;
  std::vector<std::string> set;
  bool cancel = false;
};

class TableRebuild {
 public:
  TableRebuild(const RebuildArguments& arguments, Session& session, model::TableInfo table)
      : arguments_(arguments), session_(session), table_(std::move(table)) {}

  Status run() {
    for (const std::string& setting : arguments_.set) {
      const auto [key, value] = STROM_TRY(parse_setting(setting));
      options_.set(key, value);
    }
    const bool has_flags = arguments_.buckets || !options_.empty();
    const Result<model::PipelineStatus> running = status();
    if (running.code() != ErrorCode::kInvalidConfig && !running.ok()) return running.error();
    if (running.ok() && model::rebuild_of(running->pipeline)) {
      const model::Pipeline& pipeline = running->pipeline;
      if (arguments_.cancel) return cancel();
      if (has_flags && (pipeline.buckets != arguments_.buckets || pipeline.table_properties != options_)) {
        return make_error(ErrorCode::kInvalidTable,
                          "table {} is being rebuilt with other settings; leave them out to finish that, or "
                          "end it with --cancel",
                          table_.path);
      }
      fmt::print(stderr, "resuming the rebuild of {}\n", table_.path);
      return finish(*model::rebuild_of(pipeline));
    }
    if (!has_flags) {
      return make_error(ErrorCode::kInvalidTable, "table {} is not being rebuilt{}", table_.path,
                        arguments_.cancel ? "" : "; give --buckets or --set to begin");
    }
    if (!has_settings()) return finish(STROM_TRY(begin()));
    fmt::print(stderr, "table {} already has these settings\n", table_.path);
    return {};
  }

 private:
  std::string pipeline_name() const { return model::rebuild_pipeline_name(table_.table_id); }

  Result<model::PipelineStatus> status() {
    return session_.run([&](Deadline until) {
      return client::pipeline_status(session_.connection(), pipeline_name(), until);
    });
  }

  bool has_settings() const {
    const auto has = [&](const auto& option) {
      const auto& [key, value] = option;
      const std::string* found =
          (model::is_table_property(key) ? table_.properties : table_.custom_properties).find(key);
      return found != nullptr && *found == value;
    };
    return (!arguments_.buckets || (arguments_.buckets == table_.bucket_count && !table_.is_rescaled())) &&
           std::ranges::all_of(options_, has);
  }

  Status cancel() {
    const model::PipelineChange drop{.action = model::PipelineAction::kDrop,
                                     .pipeline = {.name = pipeline_name()}};
    STROM_TRY(session_.run(
        [&](Deadline until) { return client::alter_pipeline(session_.connection(), drop, until); }));
    fmt::print(stderr, "cancelled the rebuild of {}\n", table_.path);
    return {};
  }

  Result<model::ReplacementId> begin() {
    const model::ReplacementId id = STROM_TRY(session_.run(
        [&](Deadline until) { return client::begin_rebuild(session_.connection(), table_, until); }));
    const model::PipelineChange create{.pipeline =
                                           model::rebuild_pipeline(table_, id, arguments_.buckets, options_)};
    const auto send = [&](Deadline until) { return send_checked_change(session_, create, until); };
    Result<model::IngestJobResult> checked = session_.run(send);
    // An earlier replacement may still be finishing.
    const auto limit = session_.connection().loop().now() + kRebuildFailsFor;
    while (checked.code() == ErrorCode::kRequestTimeOut &&
           session_.run([&](Deadline) { return session_.connection().pause(Millis(500), {limit}); }))
      checked = session_.run(send);
    if (!checked.ok()) return checked.error();
    for (const model::MirrorFinding& finding : checked->mirror->findings)
      fmt::print(stderr, "note: {}: {}\n", table_.path, printable(finding.message));
    return id;
  }

  Status finish(model::ReplacementId id) {
    fmt::print(
        stderr,
        "note: at the end, {} gets a new ID and new offsets. Writers of Strom's own tools and C++ client "
        "continue; all other writers and all subscribers must then restart\n",
        table_.path);
    const Result<client::RefillReport> report = await_switch(id);
    if (!report.ok()) {
      return reword(report.error(),
                    "{0}\n`strom table rebuild {1}` resumes the rebuild, and --cancel ends it",
                    report.error().message, table_.path);
    }
    fmt::print(stderr, "rebuilt table {}\n", table_.path);
    fmt::print(stderr, "{}\n",
               report->record ? admin::replacement_notice(*report->record)
                              : "the earlier table is not kept, so this cannot be undone");
    return {};
  }

  Result<client::RefillReport> await_switch(model::ReplacementId id) {
    PipelineWait limited(session_, {kRebuildFailsFor, std::nullopt});
    text::Progress progress("copied");
    while (true) {
      Result<client::RefillReport> report = session_.run(
          [&](Deadline until) { return client::advance_rebuild(session_.connection(), table_, id, until); });
      if (report.ok() && report->step == client::RefillReport::Step::kDone) return report;
      Result<model::PipelineStatus> now = status();
      if (!report.ok() && now.ok() && !now->first_error().empty())
        return Error{report.code(), now->first_error()};
      if (!report.ok()) return report;
      if (!now.ok()) continue;  // The next call says why the pipeline is gone.
      const int64_t copied = now->total(&IngestTableReport::copied_rows);
      progress.show(static_cast<uint64_t>(copied + now->total(&IngestTableReport::changes)),
                    copied_share(*now));
      if (now->report.error.empty()) now->report.error = report->error;
      STROM_TRY(limited.check(*now, copied));
    }
  }

  const RebuildArguments& arguments_;
  Session& session_;
  const model::TableInfo table_;
  model::Properties options_;
};

Status run_table_rebuild(const RebuildArguments& arguments, Session& session) {
  const model::TablePath path = STROM_TRY(parse_table(arguments.name));
  model::TableInfo table = STROM_TRY(
      session.run([&](Deadline until) { return client::Admin(session.connection()).table(path, until); }));
  return TableRebuild(arguments, session, std::move(table)).run();
}

}  // namespace

std::pair<CLI::App*, Command> add_rebuild_command(CLI::App& group) {
  auto arguments = std::make_shared<RebuildArguments>();
  CLI::App* command = group.add_subcommand(
      "rebuild",
      "Change a table's buckets, storage or lake format while it is written. Run it again to resume.");
  add_table_argument(*command, arguments->name);
  CLI::Option* cancel =
      command->add_flag("--cancel", arguments->cancel, "End an unfinished rebuild, and delete its copy.");
  command
      ->add_option("--buckets", arguments->buckets, "Number of buckets of the table, or of each partition.")
      ->check(CLI::Range(1, INT32_MAX))
      ->excludes(cancel);
  add_repeated(*command, "--set", arguments->set,
               "Set a property (key=value), such as table.storage=object or table.datalake.format=iceberg; "
               "may be repeated.")
      ->excludes(cancel);
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, run_table_rebuild);
}

}  // namespace strom::app

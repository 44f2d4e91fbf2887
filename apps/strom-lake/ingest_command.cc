// strom-lake ingest-check, ingest-drop, ingest-paused and ingest-worker: the children that a coordinator
// starts for a pipeline. Each reads one model::IngestJob from its standard input.
#include <csignal>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/logging.h"
#include "cli/session.h"
#include "cli/stop_signals.h"
#include "ingest/jobs.h"
#include "ingest_lake.h"
#include "model/store_settings.h"
#include "process/envelope.h"
#include "rpc/login_properties.h"
#include "subcommands.h"

namespace strom::app {

namespace {

// The last checkpoint only shortens the next replay, so a worker does not wait long for it.
constexpr unsigned kIngestStopSeconds = 3;

using IngestJobFunction = async::Task<Result<model::IngestJobResult>> (*)(ingest::Worker&);

struct IngestChild {
  std::unique_ptr<Session> session;
  std::unique_ptr<ingest::LakeAccess> lake;
  std::unique_ptr<ingest::Worker> worker;
};

Result<IngestChild> open_ingest_child() {
  model::IngestJob job = STROM_TRY(model::IngestJob::parse_json(process::receive_line()));
  ServerArguments server{.servers = job.server};
  server.login.resolved = rpc::take_login(job.options);
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : job.options) settings.push_back({key, value, "configuration"});
  Options options = STROM_TRY(Options::from_settings(settings));
  IngestChild child;
  child.session = STROM_TRY(open_session(server));
  set_log_level(model::setting_or(job.options, "strom.logging.level"));
  child.lake = make_ingest_lake(child.session->connection().runtime(), std::exchange(job.lake, {}));
  child.worker = std::make_unique<ingest::Worker>(child.session->connection(), std::move(job),
                                                  std::move(options), *child.lake);
  return child;
}

Result<model::IngestJobResult> run_ingest_job(IngestJobFunction job) {
  std::signal(SIGPIPE, SIG_IGN);
  const IngestChild child = STROM_TRY(open_ingest_child());
  return child.session->run([&](async::Deadline) { return job(*child.worker); });
}

Command add_ingest_job(CLI::App& app, const std::string& name, IngestJobFunction job) {
  app.add_subcommand(name)->group("");
  return [job] {
    const Result<model::IngestJobResult> result = run_ingest_job(job);
    fmt::print("{}\n",
               (result.ok() ? *result : model::IngestJobResult{.error = result.error().message}).to_json());
    return 0;
  };
}

async::Task<void> stop_ingest_worker(ingest::Worker& worker) {
  worker.request_stop();
  co_return;
}

Status run_ingest_worker() {
  const sigset_t blocked = block_stop_signals();
  const process::Descriptor signals(signalfd(-1, &blocked, SFD_CLOEXEC));
  const process::Descriptor ended(eventfd(0, EFD_CLOEXEC));
  std::optional<StartupGuard> starting(std::in_place, blocked);
  const IngestChild child = STROM_TRY(open_ingest_child());
  starting.reset();
  async::ThreadWorker watcher(1, "ingest-stop");
  watcher.submit([&] {
    // The server writes nothing after the job, so any event on standard input is its end.
    std::array<pollfd, 3> watched{
        {{signals.get(), POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}, {ended.get(), POLLIN, 0}}};
    while (poll(watched.data(), watched.size(), -1) < 0 && errno == EINTR) {
    }
    std::signal(SIGALRM, [](int) { _exit(0); });
    alarm(kIngestStopSeconds);
    child.session->run([&](async::Deadline) { return stop_ingest_worker(*child.worker); });
  });
  child.session->run([&](async::Deadline) { return child.worker->run(ingest::run_pipeline); });
  eventfd_write(ended.get(), 1);
  flush_log();
  return {};
}

}  // namespace

Command add_ingest_check_command(CLI::App& app) {
  return add_ingest_job(app, "ingest-check", ingest::check_pipeline);
}

Command add_ingest_drop_command(CLI::App& app) {
  return add_ingest_job(app, "ingest-drop", ingest::drop_pipeline);
}

Command add_ingest_paused_command(CLI::App& app) {
  return add_ingest_job(app, "ingest-paused", ingest::tend_paused_pipeline);
}

Command add_ingest_worker_command(CLI::App& app) {
  CLI::App* command = app.add_subcommand("ingest-worker")->group("");
  return [command] { return run_command(*command, run_ingest_worker); };
}

}  // namespace strom::app

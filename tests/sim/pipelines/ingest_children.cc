#include "tests/sim/pipelines/ingest_children.h"

namespace strom::sim {

using async::Task;
using namespace std::chrono_literals;

namespace {

constexpr Millis kChildPoll{20};

class NoLake final : public ingest::LakeAccess {
 public:
  model::LakeFormat default_format() const override { return model::LakeFormat::kPaimon; }
  Status check_new_table(model::LakeFormat, const model::TablePath&, const model::TableDescriptor&) override {
    return {};
  }
  Result<std::optional<std::string>> owner(model::LakeFormat, const model::TablePath&) override {
    return std::optional<std::string>();
  }
  Status move_unowned_aside(const model::TableInfo&) override { return {}; }
  Result<bool> has_foreign_changes(const model::TableInfo&) override { return false; }
  Result<std::unique_ptr<ingest::LakeHistory>> open_history(const model::TableInfo&, const model::LakeRecord&,
                                                            int64_t) override {
    return Error{ErrorCode::kLakeStorageNotConfigured, "the simulation has no lake"};
  }
};

Options options_of_job(const model::IngestJob& job) {
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : job.options) settings.push_back({key, value, "test"});
  return Options::from_settings(settings).value();
}

}  // namespace

IngestChildren::Child& IngestChildren::spawn(const model::IngestJob& job, bool is_worker) {
  async::SimMachine& machine = world_.add_machine(fmt::format("child-{}", children_.size()));
  // No call of a model source blocks, so this alone decides how fast a driver runs.
  machine.set_longest_call(Millis(world_.random(20, 120)));
  Child& child = children_.emplace_back(Child{.machine = &machine, .runtime = machine.boot()});
  child.is_worker = is_worker;
  child.scope = std::make_unique<async::TaskScope>(child.runtime->loop(0));
  child.runtime->loop(0).post([this, &child, line = job.to_json()] {
    child.scope->spawn(run_child(&child, model::IngestJob::parse_json(line).value()));
  });
  return child;
}

Task<void> IngestChildren::run_child(Child* child, model::IngestJob job) {
  static NoLake lake;
  async::EventLoop& loop = child->runtime->loop(0);
  client::ConnectionOptions options{.servers = {{"coordinator", 9123}}, .request_timeout = 2s};
  auto opened = co_await client::Connection::open(*child->runtime, loop, std::move(options),
                                                  async::Deadline::after(loop, 5s));
  if (!opened.ok()) {
    child->result = {.error = opened.error().message};
    co_return;
  }
  child->connection = *std::move(opened);
  Options settings = options_of_job(job);
  child->worker =
      std::make_unique<ingest::Worker>(*child->connection, std::move(job), std::move(settings), lake);
  Result<model::IngestJobResult> result = model::IngestJobResult();
  if (!child->is_worker) {
    result = co_await jobs_.check(*child->worker);
  } else if (!child->runtime->crashed()) {
    co_await child->worker->run(jobs_.run);
  }
  co_await child->connection->close();
  child->result = result.ok() ? *std::move(result) : model::IngestJobResult{.error = result.error().message};
}

Task<model::IngestJobResult> IngestChildren::run_ingest_job(std::string subcommand, model::IngestJob job,
                                                            async::Deadline deadline) {
  if (subcommand != "ingest-check") co_return model::IngestJobResult();
  async::EventLoop& loop = *world_.current();
  Child& child = spawn(job, false);
  while (!child.ended() && !deadline.passed(loop))
    co_await async::sleep_until(loop, async::Deadline::after(loop, kChildPoll));
  co_return child.result.value_or(model::IngestJobResult{.error = "the check has not ended"});
}

Task<std::string> IngestChildren::run_ingest_worker(model::IngestJob job, async::StopSource& stop) {
  async::EventLoop& loop = *world_.current();
  Child& child = spawn(job, true);
  while (!child.ended() && !stop.stop_requested())
    co_await async::sleep_until(loop, async::Deadline::after(loop, kChildPoll, &stop));
  if (child.ended()) co_return "the worker has ended";
  if (world_.chance(0.3)) co_return "";
  request_stop(child);
  for (const async::Instant end = loop.now() + 3s; !child.ended() && loop.now() < end;)
    co_await async::sleep_until(loop, async::Deadline::after(loop, kChildPoll));
  kill(child);
  co_return "";
}

void IngestChildren::request_stop(Child& child) {
  child.runtime->loop(0).post([&child] {
    if (child.worker) child.worker->request_stop();
  });
}

void IngestChildren::kill(Child& child) {
  if (child.ended()) return;
  child.machine->crash(async::Crash::kProcess);
  request_stop(child);
}

async::SimMachine* IngestChildren::newest_worker() {
  const bool runs = !children_.empty() && children_.back().is_worker && !children_.back().ended();
  return runs ? children_.back().machine : nullptr;
}

void IngestChildren::kill_newest_worker() {
  if (newest_worker() != nullptr) kill(children_.back());
}

void IngestChildren::stop() {
  for (Child& child : children_) kill(child);
  const auto have_ended = [this] {
    return std::ranges::all_of(
        children_, [](const Child& child) { return child.result && child.scope->running() == 0; });
  };
  STROM_CHECK(world_.run_until(have_ended, 1h), "a worker does not end; seed {}", world_.seed());
  world_.run_for(1s);
  children_.clear();
}

}  // namespace strom::sim

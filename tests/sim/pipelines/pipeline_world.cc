#include "tests/sim/pipelines/pipeline_world.h"

#include <sstream>

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "client/ingest.h"
#include "client/kv_scanner.h"
#include "model/node_paths.h"
#include "tests/sim/seeds.h"

namespace strom::sim {

using async::Task;
using namespace std::chrono_literals;

namespace {

// A pipeline creates its targets here.
constexpr const char* kTargetDatabase = "mirror";

// Only checkpoints fsync the logs, so a power loss takes whatever a pipeline has not made durable.
ServerSettings pipeline_servers(async::SimWorld& world, IngestChildren& children) {
  return {.flush_interval = "1 h",
          .ingest = &children,
          .kafka = true,
          .options = {{"strom.ingest.checkpoint-interval", fmt::format("{} ms", world.random(200, 3000))},
                      {"strom.ingest.worker-timeout", "3 s"},
                      {"kafka.database", kTargetDatabase},
                      {"strom.scrub.interval", "1 h"},
                      {"server.data-disk.check-interval", "1 h"},
                      {"log.replica.high-watermark.checkpoint-interval", "5 s"},
                      {"default.bucket.number", std::to_string(world.random(1, 3))}}};
}

NamedRow with_names(format::RowValue row, const std::vector<model::Column>& columns) {
  NamedRow named;
  for (size_t i = 0; i < columns.size(); ++i) {
    format::Value& value = row.fields[i];
    if (value.is<int32_t>()) value = int64_t{value.get<int32_t>()};
    if (!value.is_null()) named[columns[i].name] = std::move(value);
  }
  return named;
}

Task<Result<std::vector<NamedChange>>> scan_log(PipelineWorld* world, client::Connection* cluster,
                                                model::TablePath path) {
  auto scanner = STROM_CO_TRY(co_await client::LogScanner::open(*cluster, path, {}, world->until()));
  std::vector<NamedChange> changes;
  while (!scanner->finished()) {
    const std::vector<client::LogRows> batches = (co_await scanner->poll(world->until())).value();
    for (const client::LogRows& batch : batches) {
      std::vector<client::ChangedRow> decoded = batch.decode_changes().value();
      int64_t offset = batch.first_offset().value;
      for (auto& [type, row] : decoded)
        changes.push_back(
            {type, with_names(std::move(row), scanner->columns()), batch.bucket().bucket.value, offset++});
    }
  }
  co_await scanner->close();
  co_return changes;
}

Task<Result<std::vector<NamedRow>>> scan_rows(PipelineWorld* world, client::Connection* cluster,
                                              model::TablePath path) {
  auto scanner = STROM_CO_TRY(co_await client::KvScanner::open(*cluster, path, {}, world->until()));
  std::vector<NamedRow> rows;
  while (!scanner->finished()) {
    const std::vector<client::KvRows> pages = (co_await scanner->poll(world->until())).value();
    for (const client::KvRows& page : pages) {
      std::vector<format::RowValue> decoded = page.decode().value();
      for (format::RowValue& row : decoded) rows.push_back(with_names(std::move(row), scanner->columns()));
    }
  }
  co_await scanner->close();
  co_return rows;
}

}  // namespace

std::string to_string(const NamedRow& row) {
  std::ostringstream text;
  for (const auto& [column, value] : row) text << column << '=' << value << ' ';
  return text.str();
}

PipelineWorld::PipelineWorld(async::SimWorld& world, IngestChildren::Jobs jobs)
    : world_(world),
      children_(world, std::move(jobs)),
      cluster_(world, 1, pipeline_servers(world, children_)),
      runtime_(world.add_machine("user").boot()) {
  set_up_logging();
  cluster_.start().value();
  connection_ = connect("coordinator");
}

std::unique_ptr<client::Connection> PipelineWorld::connect(const std::string& machine) {
  async::EventLoop& loop = runtime_->loop(0);
  return sim::run(world_, loop,
                  client::Connection::open(*runtime_, loop, {.servers = {{machine, 9123}}},
                                           async::Deadline::after(loop, 1min)))
      .value();
}

PipelineWorld::~PipelineWorld() {
  heal();
  run(connection_->close());
  EXPECT_TRUE(cluster_.stop().ok());
  children_.stop();
}

void PipelineWorld::wait(async::Duration duration) {
  const async::Instant end = world_.now() + duration;
  world_.schedule(end, [] {});
  (void)take_new_tables();  // The checkpoint may have forgotten one of these since.
  world_.run_until(
      [&] {
        for (const std::string& name : take_new_tables()) check_ownership(name);
        return world_.now() >= end;
      },
      duration);
  while (!repairs_.empty() && repairs_.begin()->first <= world_.now())
    repairs_.extract(repairs_.begin()).mapped()();
}

std::vector<std::string> PipelineWorld::take_new_tables() {
  static const std::string path = model::node_paths::tables(kTargetDatabase);
  const metastore::Tree::Entry* tables = cluster_.metadata().tree().find(path);
  std::vector<std::string> added;
  if (tables == nullptr || tables->children.size() == known_tables_.size()) return added;
  for (const std::string& name : tables->children) {
    if (known_tables_.insert(name).second) added.push_back(name);
  }
  return added;
}

void PipelineWorld::check_ownership(const std::string& name) {
  const auto names_it = [&](const model::PipelineTable& table) {
    return table.table == name || table.table == fmt::format("{}.{}", kTargetDatabase, name);
  };
  expect(std::ranges::any_of(checkpoint().tables, names_it),
         name + " was created before a checkpoint listed it");
}

void PipelineWorld::later(std::function<void()> repair) {
  repairs_.emplace(world_.now() + Millis(world_.random(0, 5000)), std::move(repair));
}

void PipelineWorld::restart(SimServer& server, async::Crash kind) {
  if (!server.running()) return;
  server.crash(kind);
  later([&server] { server.start().value(); });
}

void PipelineWorld::break_something() {
  async::SimMachine* worker = children_.newest_worker();
  const std::string server = world_.chance(0.5) ? "coordinator" : kServer;
  async::SimFabric& fabric = world_.fabric();
  switch (world_.random(0, worker != nullptr ? 7 : 2)) {
    case 0:
      return restart(cluster_.coordinator(), async::Crash::kProcess);
    case 1:
      return restart(cluster_.tablet_server(0), async::Crash::kProcess);
    case 2:
      return restart(cluster_.tablet_server(0), async::Crash::kPowerLoss);
    case 3:
      worker->pause();
      return later([worker] { worker->resume(); });
    case 4:
      fabric.cut(worker->name(), server);
      return later([&fabric, worker, server] { fabric.heal(worker->name(), server); });
    case 5:
      // The server executes the requests, and their responses are lost.
      fabric.stall(server, worker->name());
      return later([&fabric, worker, server] {
        fabric.cut(worker->name(), server);
        fabric.release(server, worker->name());
        fabric.heal(worker->name(), server);
      });
    default:
      return children_.kill_newest_worker();
  }
}

void PipelineWorld::isolate_worker() {
  const std::string worker = children_.newest_worker()->name();
  world_.fabric().cut(worker, "coordinator");
  repairs_.emplace(world_.now() + 1h, [this, worker] { world_.fabric().heal(worker, "coordinator"); });
}

void PipelineWorld::heal() {
  while (!repairs_.empty()) repairs_.extract(repairs_.begin()).mapped()();
}

Result<model::IngestJobResult> PipelineWorld::change(model::PipelineChange change) {
  change.pipeline.name = kPipeline;
  return run(client::alter_pipeline(*connection_, std::move(change), until()));
}

Result<model::IngestJobResult> PipelineWorld::order(model::PipelineAction action,
                                                    std::vector<std::string> tables) {
  return change({.action = action, .pipeline = {}, .tables = std::move(tables)});
}

Status PipelineWorld::sync(model::PipelineSync wait) {
  for (const async::Instant end = world_.now() + 10min; !wait.reached;) {
    if (world_.now() > end)
      return make_error(ErrorCode::kRequestTimeOut, "sync timed out: {}", status().to_json());
    wait = STROM_TRY(run(client::sync_pipeline(*connection_, kPipeline, wait, until())));
  }
  return {};
}

model::PipelineStatus PipelineWorld::status() {
  return run(client::pipeline_status(*connection_, kPipeline, until())).value();
}

const model::PipelineCheckpoint& PipelineWorld::checkpoint() {
  static const std::string path = fmt::format("{}/{}", model::kPipelineCheckpointsNode, kPipeline);
  const metastore::Tree::Entry* entry = cluster_.metadata().tree().find(path);
  if (entry != nullptr && entry->node.data != stored_checkpoint_) {
    stored_checkpoint_ = entry->node.data;
    checkpoint_ = model::PipelineCheckpoint::parse_json(as_text(stored_checkpoint_)).value();
  }
  return checkpoint_;
}

bool PipelineWorld::has_table(const model::TablePath& path) {
  return cluster_.metadata().tree().find(model::node_paths::table(path)) != nullptr;
}

std::vector<NamedRow> PipelineWorld::rows(const model::TablePath& path, client::Connection* other) {
  Result<std::vector<NamedRow>> found =
      run(scan_rows(this, other != nullptr ? other : connection_.get(), path));
  if (found.code() != ErrorCode::kNonPrimaryKeyTable) return std::move(found).value();
  std::vector<NamedRow> appended;
  for (NamedChange& change : log(path, other)) appended.push_back(std::move(change.row));
  return appended;
}

std::vector<NamedChange> PipelineWorld::log(const model::TablePath& path, client::Connection* other) {
  return run(scan_log(this, other != nullptr ? other : connection_.get(), path)).value();
}

void PipelineWorld::expect_equal(const std::string& table, const std::multiset<std::string>& found,
                                 const std::multiset<std::string>& expected) {
  std::vector<std::string> missing;
  std::vector<std::string> extra;
  std::ranges::set_difference(expected, found, std::back_inserter(missing));
  std::ranges::set_difference(found, expected, std::back_inserter(extra));
  expect(found == expected, fmt::format("{} lacks {}, and has the extra rows {}", table, missing, extra));
}

void PipelineWorld::expect(bool holds, const std::string& violation) {
  if (!holds && violation_.empty()) violation_ = violation;
}

}  // namespace strom::sim

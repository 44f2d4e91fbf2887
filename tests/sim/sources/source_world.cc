#include "tests/sim/sources/source_world.h"

#include <gtest/gtest.h>

#include "client/election.h"
#include "client/log_scanner.h"
#include "tests/sim/seeds.h"

namespace strom::sim {

using async::Task;
using namespace std::chrono_literals;

namespace {

Task<Status> call_on_loop(std::function<Status()> function) { co_return function(); }

// Leaves out the old rows of updates, and marks deletions in the column `value`.
Task<std::vector<format::RowValue>> read_target(SourceWorld* w) {
  auto scanner = (co_await client::LogScanner::open(w->connection(), w->path, {}, w->until())).value();
  std::vector<format::RowValue> rows;
  while (!scanner->finished()) {
    const std::vector<client::LogRows> batches = (co_await scanner->poll(w->until())).value();
    for (const client::LogRows& batch : batches) {
      std::vector<client::ChangedRow> changes = batch.decode_changes().value();
      for (auto& [change, row] : changes) {
        if (change == format::ChangeType::kDelete) row.fields[1] = SourceWorld::kDeleted;
        if (change != format::ChangeType::kUpdateBefore) rows.push_back(std::move(row));
      }
    }
  }
  co_await scanner->close();
  co_return rows;
}

}  // namespace

// Apart from segment rolls and KV snapshots, only checkpoints fsync the logs.
SourceWorld::SourceWorld(uint64_t seed, Shape wanted)
    : shape(std::move(wanted)),
      world(seed),
      cluster(world, shape.servers,
              {.shards = 2,
               .segment_bytes = shape.segment_bytes,
               .replication_factor = shape.servers,
               .max_lag = "2 s",
               .flush_interval = "1 h",
               .object_store = shape.remote ? &store : nullptr,
               .options = shape.options}) {
  set_up_logging();
  cluster.start().value();
  add_client();
  create_table();
}

SourceWorld::~SourceWorld() {
  for (const auto& writer : writers_) run(writer->close());
  for (Client& one : clients_) sim::run(world, one.runtime->loop(0), one.connection->close());
  EXPECT_TRUE(cluster.stop().ok());
}

SourceWorld::Client& SourceWorld::add_client() {
  async::SimMachine& machine = world.add_machine(fmt::format("client-{}", clients_.size()));
  Client& added = clients_.emplace_back(&machine, machine.boot(), nullptr);
  async::EventLoop& loop = added.runtime->loop(0);
  added.connection =
      sim::run(world, loop,
               client::Connection::open(*added.runtime, loop,
                                        {.servers = {{"coordinator", 9123}}, .request_timeout = 1s},
                                        async::Deadline::after(loop, 1min)))
          .value();
  return added;
}

Status SourceWorld::call(std::function<Status()> function) { return run(call_on_loop(std::move(function))); }

void SourceWorld::create_table() {
  model::SchemaBuilder schema;
  schema.column("id", model::DataType::big_int())
      .column("value", model::DataType::big_int())
      .column("note", model::DataType::string());
  if (shape.keyed) schema.primary_key({"id"});
  const model::TableDescriptor table{.schema = schema.build().value(),
                                     .distribution = model::Distribution{shape.buckets, {"id"}}};
  client::Admin admin(connection());
  run(admin.create_table(path, table, client::IfExists::kFail, until())).value();
  table_ = run(admin.table(path, until())).value().table_id;
}

Result<client::SourceWriter*> SourceWorld::open(client::SourceWriterOptions options) {
  auto writer = STROM_TRY(run(client::SourceWriter::open(connection(), path, std::move(options), until())));
  return writers_.emplace_back(std::move(writer)).get();
}

std::vector<format::RowValue> SourceWorld::logged_rows() { return run(read_target(this)); }

SourceWorld::Histories SourceWorld::histories() {
  Histories found;
  for (const format::RowValue& row : logged_rows())
    found[row.fields[0].get<int64_t>()].push_back(row.fields[1].get<int64_t>());
  return found;
}

void SourceWorld::settle() {
  const async::Instant end = world.now() + 2min;
  for (int32_t id = 0; id < shape.servers; ++id) {
    while (!cluster.is_known(id) && world.now() < end) world.run_for(100ms);
  }
  for (int32_t id = 0; id < shape.buckets; ++id) {
    while (std::ssize(cluster.leadership(bucket(id))->isr) < shape.servers && world.now() < end)
      world.run_for(100ms);
  }
  STROM_CHECK(world.now() < end, "the cluster does not recover; seed {}", world.seed());
}

void SourceWorld::lose_power() {
  for (int32_t id = 0; id < shape.servers; ++id) cluster.tablet_server(id).kill(async::Crash::kPowerLoss);
  for (int32_t id = 0; id < shape.servers; ++id) (void)cluster.tablet_server(id).stop();
  for (int32_t id = 0; id < shape.servers; ++id) cluster.tablet_server(id).start().value();
  world.run_for(1s);
  accept_loss();
}

void SourceWorld::lose_files() {
  SimServer& server = cluster.tablet_server(0);
  server.crash(async::Crash::kProcess);
  server.machine().boot()->disk().remove_all("data/fluss").value();
  server.start().value();
  world.run_for(1s);
  accept_loss();
}

// A bucket that has recovered by itself needs no election.
void SourceWorld::accept_loss() {
  for (int32_t id = 0; id < shape.buckets; ++id) {
    if (shape.servers > 1 && cluster.leadership(bucket(id))->leader != model::kNoServer) continue;
    (void)run(client::elect(connection(), bucket(id), {.accept_loss = true}, until()));
  }
  settle();
}

}  // namespace strom::sim

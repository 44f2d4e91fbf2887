#include "tests/sim/diskless/diskless_cluster.h"

#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "format/log_batch_builder.h"
#include "tests/sim/seeds.h"

namespace strom::sim {

using async::Task;
using model::TableBucket;
using namespace std::chrono_literals;

namespace {

ServerSettings diskless_server_settings(const DisklessSettings& settings, SimObjectStore& store) {
  ServerSettings server = settings.server;
  server.min_in_sync = 2;
  server.replication_factor = 3;
  server.max_lag = "3 s";
  server.object_store = &store;
  server.writes_descriptors = true;
  server.options.insert({{"strom.wal.consolidation-interval", settings.consolidation_interval},
                         {"strom.wal.flush-interval", "100 ms"},
                         {"kv.snapshot.interval", "3 s"}});
  return server;
}

Task<Status> submit_at_home(server::Home& home, coordinator::Event event) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return Error{ErrorCode::kNotCoordinatorLeader, "the coordinator has resigned"};
  co_return co_await active->submit(std::move(event));
}

Task<void> keep_reply(Task<Status> request, DisklessCluster::Reply reply) {
  reply->emplace(co_await std::move(request));
}

}  // namespace

DisklessCluster::DisklessCluster(uint64_t seed, const DisklessSettings& settings)
    : world(seed),
      servers(world, settings.servers, diskless_server_settings(settings, store)),
      faults(world, history, servers, replicas, settings.all_may_lose_power) {
  set_up_logging();
  history.set_slow_until(async::Instant::never());
  store.crash_scope = "";
  faults.set_object_store(&store);
  servers.metadata().set_session_time(settings.session_time);
  servers.start().value();
  servers.standby().start().value();
  for (int32_t id = 0; id < servers.size(); ++id)
    callers_.emplace_back(world, servers.tablet_server(id).machine().name());
  SimClient& client = inspector.client();
  client.set_table_properties({{"table.storage", "object"}});
  writer_ = sim::run(world, client.loop(), client.init_writer()).value();
  history.new_writer(writer_);
}

DisklessCluster::~DisklessCluster() {
  if (!expects_violation) EXPECT_EQ(history.violation(), "") << health() << run_again(world.seed());
  clients.stop();
  inspector.close();
  for (Caller& caller : callers_) {
    sim::run(world, caller.client.loop(), caller.scope.stop());
    sim::run(world, caller.client.loop(), caller.client.close());
  }
  const Status stopped = servers.stop();
  EXPECT_TRUE(stopped.ok() || !history.ok()) << stopped.error().message << "; " << run_again(world.seed());
}

DisklessCluster::Buckets DisklessCluster::create(const std::string& table, int32_t buckets,
                                                 std::map<std::string, std::string> properties) {
  properties.try_emplace("table.storage", "object");
  inspector.client().set_table_properties(std::move(properties));
  Buckets created = inspector.create({"sim", table}, buckets);
  inspector.client().set_table_properties({{"table.storage", "object"}});
  STROM_CHECK(!created.empty(), "failed to create the table {}: {}", table, history.violation());
  return created;
}

DisklessCluster::Buckets DisklessCluster::create_replicated(const std::string& table) {
  Buckets created = create(table, 1, {{"table.storage", "replicated"}});
  replicas.watch(created);
  return created;
}

DisklessCluster::Batch DisklessCluster::next_batch(const TableBucket& bucket, size_t bytes,
                                                   model::SchemaId schema) {
  const model::BatchSequence sequence(sequences_[bucket]++);
  format::LogBatchBuilder builder({.schema = schema, .writer = writer_, .sequence = sequence});
  builder.add_row(format::ChangeType::kAppendOnly,
                  as_bytes(fmt::format("row of {} {:{}}", bucket, sequence.value, bytes)));
  Batch batch{bucket, Slice::own(std::move(builder).finish())};
  history.sent(bucket, batch.bytes.view());
  return batch;
}

Task<Status> DisklessCluster::produce(SimClient& client, Batch batch, int32_t acks) {
  rpc::ProduceLogRequest request{.acks = acks, .table = batch.bucket.table, .timeout = 3s};
  request.buckets.push_back({.bucket = batch.bucket.bucket, .records = batch.bytes});
  const auto response = STROM_CO_TRY(co_await client.produce(std::move(request)));
  const auto& result = response.buckets.at(0);
  if (result.error) co_return *result.error;
  const auto header = format::LogBatchHeader::parse(batch.bytes.view()).value();
  history.acked(batch.bucket, header.writer, header.sequence, result.base_offset.value());
  co_return Status();
}

DisklessCluster::Reply DisklessCluster::begin_send(int32_t server, const Batch& batch, int32_t acks) {
  Reply reply = std::make_shared<std::optional<Status>>();
  Caller& caller = callers_.at(static_cast<size_t>(std::max(server, 0)));
  caller.client.loop().post([this, &caller, batch, acks, reply] {
    caller.scope.spawn(keep_reply(produce(caller.client, batch, acks), reply));
  });
  return reply;
}

Status DisklessCluster::await(const Reply& reply) {
  world.run_until([&] { return reply->has_value(); }, 1min);
  return reply->value();
}

void DisklessCluster::deliver(const Batch& batch) {
  wait_for("an acknowledgement", [&] {
    const Status sent = send(batch);
    if (!sent.ok() && !is_transient(sent.code()))
      history.violated("a batch was refused: {}", sent.error().message);
    return sent.ok();
  });
}

void DisklessCluster::append(const TableBucket& bucket, int batches) {
  for (int i = 0; i < batches; ++i) deliver(next_batch(bucket));
}

DisklessSettings DisklessCluster::pipelined() {
  return {.servers = 2, .server = {.options = {{"strom.wal.flush-interval", "2 ms"}}}};
}

std::vector<DisklessCluster::Batch> DisklessCluster::fill_pipeline(const Buckets& buckets, bool errors) {
  for (const TableBucket& bucket : buckets) append(bucket);
  const auto arrivals = std::make_shared<std::vector<async::Instant>>();
  store.travel_time = [this, arrivals](const std::string& method, const std::string& uri) -> async::Duration {
    if (method != "PUT" || !wal_object_name(uri)) return 0s;
    const std::chrono::milliseconds time(world.random(100, 280));
    arrivals->push_back(world.now() + time);
    return time;
  };
  const int32_t server = leader(buckets.front());
  Buckets led = buckets;
  std::erase_if(led, [&](const TableBucket& bucket) { return leader(bucket) != server; });
  std::vector<Batch> batches;
  for (size_t i = 0; i < 3 * led.size(); ++i) {
    batches.push_back(next_batch(led[i % led.size()]));
    begin_send(server, batches.back());
    world.run_for(4ms);
  }
  EXPECT_GT(std::ranges::count_if(*arrivals, [this](async::Instant at) { return at > world.now(); }), 4);
  if (errors) store.begin_errors();
  world.run_for(std::chrono::milliseconds(world.random(0, 400)));
  return batches;
}

std::vector<std::string> DisklessCluster::objects() const {
  std::vector<std::string> uris = store.uris_under(kWalDirectory);
  std::erase_if(uris, [](const std::string& uri) { return !wal_object_name(uri); });
  return uris;
}

std::string DisklessCluster::health() {
  const auto issues = sim::run(world, inspector.client().loop(), inspector.client().health());
  return issues.ok() ? *issues : issues.error().message + "\n";
}

Status DisklessCluster::submit(coordinator::Event event) {
  SimServer& active = servers.leading_coordinator() == "standby" ? servers.standby() : servers.coordinator();
  if (!active.responds()) return Error{ErrorCode::kNotCoordinatorLeader, "the coordinator is down"};
  const server::Services& services = active.server().services();
  return sim::run(world, services.loop(), services.home([&event](server::Home& home) {
    return submit_at_home(home, std::move(event));
  }));
}

Status DisklessCluster::add_column(const std::string& table) {
  coordinator::AlterTable event{.path = {"sim", table}};
  event.columns.add.push_back(
      {{.name = fmt::format("c{}", ++added_columns_), .type = model::DataType::integer()}});
  return submit(std::move(event));
}

Status DisklessCluster::drain(int32_t server) {
  STROM_TRY(submit(coordinator::TagServers{.servers = {model::ServerId(server)}}));
  Status started = submit(coordinator::StartRebalance{.goals = {coordinator::Goal::kReplicas}});
  STROM_TRY(submit(coordinator::TagServers{.servers = {model::ServerId(server)}, .remove = true}));
  return started;
}

void DisklessCluster::destroy(SimServer& server) {
  server.crash(async::Crash::kProcess);
  replace_files(server, kDataDir, {});
}

void DisklessCluster::set_partitioned(int32_t server, bool partitioned) {
  const std::string& machine = servers.tablet_server(server).machine().name();
  for (const char* other : {"coordinator", "standby", metastore::SimMetastoreService::kMachine}) {
    if (partitioned) {
      world.fabric().cut(machine, other);
    } else {
      world.fabric().heal(machine, other);
    }
  }
}

void DisklessCluster::destroy_all() {
  std::vector<SimServer*> all{&servers.coordinator(), &servers.standby()};
  for (int32_t id = 0; id < servers.size(); ++id) all.push_back(&servers.tablet_server(id));
  for (SimServer* server : all) server->kill(async::Crash::kProcess);
  for (SimServer* server : all) destroy(*server);
  servers.metadata().expire_sessions();
  servers.metadata().tree() = {};
}

Result<server::backup::RestorePlan> DisklessCluster::take_over(bool accept_loss) {
  namespace backup = server::backup;
  const backup::RestoreRequest request{.remote_roots = {files().root()}, .accept_loss = accept_loss};
  const backup::Nodes none;
  backup::RestorePlan plan = STROM_TRY(run(backup::plan_restore(files(), loop(), request, none)));
  return run(backup::take_over_backup(files(), loop(), request, none, std::move(plan)));
}

void DisklessCluster::start_from(const Result<server::backup::RestorePlan>& plan) {
  if (!plan.ok()) return history.violated("the restore failed: {}", plan.error().message);
  const auto metadata = servers.metadata().connect(loop());
  run(server::backup::import_nodes(*metadata, {}, plan->nodes)).value();
  run(metadata->close()).value();
  servers.start().value();
}

void DisklessCluster::step() {
  world.run_for(std::chrono::milliseconds(world.random(10, 150)));
  if (world.now() < next_audit_) return;
  next_audit_ = world.now() + 400ms;
  replicas.look();
  if (wal) wal->look();
}

void DisklessCluster::wait_for(std::string_view what, const std::function<bool()>& holds) {
  for (const async::Instant end = world.now() + 90s; history.ok() && !holds(); step()) {
    if (world.now() > end) history.violated("timed out waiting for {}", what);
  }
}

void DisklessCluster::wait_until_trimmed() {
  std::vector<std::string> left;
  wait_for("the deletion of all write-ahead objects", [&] {
    left = objects();
    std::erase_if(left, [this](const std::string& uri) { return store.was_written_late(uri); });
    return left.empty();
  });
  EXPECT_EQ(left, std::vector<std::string>());
}

void DisklessCluster::check_rows() {
  if (history.ok()) clients.finish();
  if (history.ok() && wal) wal->look();
  if (history.ok()) inspector.read_all(Loss::kNothing);
  if (history.ok()) clients.check_readers(inspector.client());
}

}  // namespace strom::sim

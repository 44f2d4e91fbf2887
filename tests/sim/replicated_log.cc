#include "tests/sim/replicated_log.h"

#include <gtest/gtest.h>

#include "format/log_batch_builder.h"
#include "tests/sim/writer.h"

namespace strom::sim {

using async::Crash;
using async::Instant;
using model::kNoServer;
using model::Offset;
using model::ServerId;
using namespace std::chrono_literals;

namespace {

constexpr int32_t kServers = 3;
const model::TablePath kTable{"db", "t"};

ServerSettings replicated(ServerSettings settings) {
  settings.min_in_sync = 2;
  settings.replication_factor = kServers;
  return settings;
}

}  // namespace

ReplicatedLog::ReplicatedLog(uint64_t seed, ServerSettings settings,
                             const std::optional<std::string>& partition)
    : world_(seed), cluster_(world_, kServers, replicated(std::move(settings))) {
  EXPECT_TRUE(cluster_.start().ok());
  for (int32_t id = 0; id < kServers; ++id) {
    clients_.push_back(std::make_unique<SimClient>(world_, fmt::format("client-{}", id),
                                                   cluster_.tablet_server(id).machine().name()));
  }
  EXPECT_TRUE(run(world_, admin_.loop(), admin_.create_database(kTable.database)).ok());
  EXPECT_TRUE(run(world_, admin_.loop(), admin_.create_table(kTable, 1, partition.has_value())).ok());
  bucket_ = {run(world_, admin_.loop(), admin_.table_id(kTable)).value(), std::nullopt, model::BucketId(0)};
  if (partition) {
    EXPECT_TRUE(run(world_, admin_.loop(), admin_.create_partition(kTable, *partition)).ok());
    bucket_.partition = cluster_.coordinator().server().coordinator().state().partition_names.begin()->first;
  }
  auditor_.watch({bucket_});
  change_writer();
}

ReplicatedLog::~ReplicatedLog() {
  for (auto& client : clients_) run(world_, client->loop(), client->close());
  run(world_, admin_.loop(), admin_.close());
  EXPECT_TRUE(cluster_.stop().ok());
}

const model::LeaderAndIsr& ReplicatedLog::state() {
  return cluster_.coordinator().server().coordinator().state().find_bucket(bucket_)->bucket->leadership;
}

std::vector<int32_t> ReplicatedLog::others(int32_t server) {
  const auto place = cluster_.coordinator().server().coordinator().state().find_bucket(bucket_);
  std::vector<int32_t> found;
  for (const ServerId replica : place->bucket->replicas) {
    if (replica != ServerId(server)) found.push_back(replica.value);
  }
  return found;
}

void ReplicatedLog::expect_another_leads(int32_t server) {
  const auto leads = [&] { return state().leader != kNoServer && state().leader != ServerId(server); };
  EXPECT_TRUE(world_.run_until(leads, 5s)) << "leader " << state().leader.value;
}

void ReplicatedLog::expect_in_sync(size_t count) {
  EXPECT_TRUE(world_.run_until([&] { return state().isr.size() == count; }, 30s))
      << "in sync: " << state().isr.size();
}

void ReplicatedLog::append(int count) {
  for (int i = 0; i < count; ++i) {
    next_batch();
    deliver();
  }
}

void ReplicatedLog::next_batch() { next_batch(world_.random(1, 4)); }

void ReplicatedLog::next_batch(uint64_t rows) {
  sequence_ = sequence_.next();
  format::LogBatchBuilder builder({.writer = writer_, .sequence = sequence_});
  for (uint64_t i = 0; i < rows; ++i) {
    builder.add_row(format::ChangeType::kAppendOnly, as_bytes(fmt::format("{}/{}", sequence_, i)));
  }
  batch_ = std::move(builder).finish();
  history_.sent(bucket_, batch_);
}

void ReplicatedLog::change_writer() {
  for (auto& client : clients_) {
    const auto writer = run(world_, client->loop(), client->init_writer());
    if (!writer.ok()) continue;
    writer_ = *writer;
    sequence_ = model::kNoSequence;
    return history_.new_writer(writer_);
  }
  ADD_FAILURE() << "no server gives a writer its number";
}

rpc::ProduceLogRequest ReplicatedLog::request(int32_t acks, Millis timeout) const {
  rpc::ProduceLogRequest request{.acks = acks, .table = bucket_.table, .timeout = timeout};
  request.buckets.push_back(
      {.partition = bucket_.partition, .bucket = bucket_.bucket, .records = Slice::copy(batch_)});
  return request;
}

void ReplicatedLog::deliver() {
  const Instant end = world_.now() + 1min;
  while (history_.ok() && !send()) {
    if (world_.now() > end) return history_.violated("sequence {} can't be written", sequence_);
    world_.run_for(20ms);
  }
}

bool ReplicatedLog::send_to(int32_t server) {
  if (server == kNoServer.value) return false;
  begin_to_send(server);
  return finish_to_send();
}

void ReplicatedLog::begin_to_send(int32_t server, Millis timeout) {
  SimClient& to = client(server);
  sending_.emplace(to.loop());
  to.loop().post([this, &to, timeout] {
    sending_->scope.spawn(keep_result(to.produce(request(-1, timeout)), sending_->answer));
  });
}

bool ReplicatedLog::finish_to_send() {
  EXPECT_TRUE(world_.run_until([&] { return sending_->answer && sending_->scope.running() == 0; }, 1min));
  const auto answer = *std::move(sending_->answer);
  sending_.reset();
  const std::optional<Error> error = answer.ok() ? answer->buckets.at(0).error : answer.error();
  if (!error) {
    history_.acked(bucket_, writer_, sequence_, answer->buckets[0].base_offset.value());
    return true;
  }
  if (!is_transient(error->code)) history_.violated("sequence {} was refused: {}", sequence_, error->message);
  return false;
}

bool ReplicatedLog::append_on_leader() {
  SimClient& to = client(leader());
  const auto answer = run(world_, to.loop(), to.produce(request(1)));
  return answer.ok() && !answer->buckets.at(0).error;
}

int32_t ReplicatedLog::crash_leader(Crash kind) {
  const int32_t dead = leader();
  next_batch();
  begin_to_send(dead);
  world_.run_for(std::chrono::microseconds(world_.random(0, 5'000)));
  crash(dead, kind);
  finish_to_send();
  return dead;
}

void ReplicatedLog::crash_all(const std::vector<std::pair<int32_t, Crash>>& servers) {
  for (const auto& [server, kind] : servers) cluster_.tablet_server(server).kill(kind);
  for (const auto& [server, kind] : servers) (void)cluster_.tablet_server(server).stop();
}

void ReplicatedLog::start(int32_t server) { EXPECT_TRUE(cluster_.tablet_server(server).start().ok()); }

void ReplicatedLog::check(Loss loss) {
  const Instant end = world_.now() + 30s;
  while (history_.ok() && !read_all(loss)) {
    if (world_.now() > end) return history_.violated("the log can't be read");
    world_.run_for(20ms);
  }
}

Result<Offset> ReplicatedLog::latest_offset(int32_t server) {
  return run(world_, client(server).loop(), client(server).latest_offset(bucket_));
}

bool ReplicatedLog::read_all(Loss loss) {
  if (leader() == kNoServer.value) return false;
  SimClient& from = client(leader());
  const auto end = latest_offset(leader());
  if (!end.ok()) return false;
  std::map<model::WriterId, model::BatchSequence> last;
  for (Offset next{0}; next < *end && history_.ok();) {
    rpc::FetchLogRequest request{.max_bytes = 1 << 20};
    request.tables.push_back({.table = bucket_.table});
    request.tables[0].buckets.push_back({.partition = bucket_.partition,
                                         .bucket = bucket_.bucket,
                                         .fetch_offset = next,
                                         .max_fetch_bytes = 1 << 20});
    const auto answer = run(world_, from.loop(), from.fetch(std::move(request)));
    if (!answer.ok() || answer->tables.at(0).buckets.at(0).error) return false;
    const Slice records = answer->tables[0].buckets[0].records->flatten();
    for (format::LogBatchIterator one(records.view(), format::PartialTail::kError); one.next().value();) {
      auto& before = last.try_emplace(one.batch().writer(), model::kNoSequence).first->second;
      if (one.batch().sequence() != before.next())
        history_.violated("sequence {} follows {}", one.batch().sequence(), before);
      before = one.batch().sequence();
    }
    next = history_.read(bucket_, next, records.view());
  }
  history_.log_ends(bucket_, *end, loss);
  return true;
}

Offset ReplicatedLog::end_on(int32_t server) {
  const server::TabletShard& shard = cluster_.tablet_server(server).server().services().tablet();
  const auto replica = shard.replicas.find(bucket_);
  return replica.ok() ? (*replica)->log().end_offset() : Offset(0);
}

void ReplicatedLog::watch(async::Duration time) {
  for (const Instant end = world_.now() + time; history_.ok() && world_.now() < end;) {
    auditor_.look();
    world_.run_for(2ms);
  }
}

void ReplicatedLog::expect_same() {
  const Instant end = world_.now() + 30s;
  while (!auditor_.all_same() && world_.now() < end) world_.run_for(50ms);
  EXPECT_TRUE(auditor_.all_same()) << auditor_.out_of_sync();
  auditor_.read();
}

bool ReplicatedLog::elect_with_loss() {
  const server::Services& services = cluster_.coordinator().server().services();
  const auto elected = run(world_, services.loop(), services.home([bucket = bucket_](server::Home& home) {
    return home.salvage->elect(bucket, kNoServer, true);
  }));
  return elected.ok() && *elected != kNoServer;
}

}  // namespace strom::sim

#include "replica/replica_testing.h"

#include "format/arrow/writer.h"
#include "format/log_batch_builder.h"
#include "format/statistics_collector.h"

namespace strom::replica::testing {

namespace {

model::Schema two_columns() {
  return model::SchemaBuilder()
      .column("a", model::DataType::integer())
      .column("b", model::DataType::string())
      .build()
      .value();
}

std::shared_ptr<const model::TableInfo> make_table(int64_t id, const std::string& name,
                                                   const std::string& format,
                                                   const std::vector<std::string>& key = {}) {
  model::TableRegistration registration{.table_id = model::TableId(id),
                                        .bucket_keys = key,
                                        .properties = {{std::string(model::kLogFormatKey), format}}};
  model::Schema schema = two_columns();
  if (!key.empty()) schema = model::SchemaBuilder(schema).primary_key(key).build().value();
  return std::make_shared<const model::TableInfo>(
      model::make_table_info({"db", name}, registration, {model::SchemaId(1), schema}).value());
}

const char* table_name(model::TableId id) {
  if (id == model::TableId(9)) return "users";
  return id == model::TableId(8) ? "rows" : "t";
}

Slice users_key(const kv::KvTablet& tablet, int32_t a) {
  return Slice::own(tablet.table()->keys().encode({{format::Value(a), format::Value()}}).value());
}

async::Task<bool> close_all(ReplicaSet& set) {
  co_await set.close();
  co_return true;
}

}  // namespace

async::Task<Result<std::shared_ptr<const model::TableInfo>>> MapTables::table(model::TablePath path,
                                                                              model::TableId id) {
  co_await async::sleep_until(loop_, async::Deadline::after(loop_, std::chrono::milliseconds(1)));
  auto found = tables.find(id);
  if (found != tables.end()) co_return found->second;
  co_return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
}

async::Task<Result<std::shared_ptr<const model::Schema>>> MapTables::schema(model::TablePath path,
                                                                            model::SchemaId id) {
  co_await async::sleep_until(loop_, async::Deadline::after(loop_, std::chrono::milliseconds(1)));
  if (id == model::SchemaId(1)) co_return std::make_shared<const model::Schema>(two_columns());
  co_return make_error(ErrorCode::kSchemaNotExist, "table {} has no schema {}", path, id);
}

class ScriptedLeaders::Leader final : public rpc::Channel {
 public:
  Leader(const ScriptedLeaders& all, ServerId server) : all_(all), server_(server) {}

  async::Task<Result<Slice>> call(rpc::ApiKey, rpc::ApiVersion, rpc::Payload body,
                                  async::Deadline deadline) override {
    if (!all_.answer) co_return make_error(ErrorCode::kNetwork, "server {} is away", server_);
    auto request = rpc::FetchLogRequest::decode(body.flatten()).value();
    const auto response = STROM_CO_TRY(co_await all_.answer(server_, std::move(request), deadline));
    co_return response.encode().flatten();
  }
  Result<rpc::ApiVersion> highest_version(rpc::ApiKey) const override { return rpc::ApiVersion(0); }

 private:
  const ScriptedLeaders& all_;
  const ServerId server_;
};

ScriptedLeaders::ScriptedLeaders() = default;
ScriptedLeaders::~ScriptedLeaders() = default;

rpc::Channel& ScriptedLeaders::tablet_server(ServerId server) {
  auto& leader = leaders_[server];
  if (leader == nullptr) leader = std::make_unique<Leader>(*this, server);
  return *leader;
}

async::Task<Result<model::LeaderAndIsr>> ScriptedKeeper::change_isr(model::IsrChange change,
                                                                    async::Deadline) {
  asked.push_back(change);
  co_return answer(change);
}

model::LeaderAndIsr ScriptedKeeper::as_wanted(const model::IsrChange& change) {
  model::LeaderAndIsr state{.leader = change.isr.front().server,
                            .leader_epoch = change.leader_epoch,
                            .isr = {},
                            .coordinator_epoch = change.coordinator_epoch,
                            .bucket_epoch = change.bucket_epoch.next()};
  for (const auto& member : change.isr) state.isr.push_back(member.server);
  return state;
}

ReplicaSite::ReplicaSite(size_t in_sync, uint64_t seed) : site(seed), min_in_sync(in_sync) { open(); }

ReplicaSite::~ReplicaSite() { close(); }

void ReplicaSite::open() {
  tables = std::make_unique<MapTables>(site.loop());
  tables->tables[model::TableId(7)] = make_table(7, "t", "ARROW");
  tables->tables[model::TableId(8)] = make_table(8, "rows", "INDEXED");
  tables->tables[model::TableId(9)] = make_table(9, "users", "ARROW", {"a"});
  stores = kv::make_memory_stores(site.runtime->disk(), {.is_full = [this] { return state_is_full; }});
  snapshots = std::make_unique<kv::testing::CopiedSnapshot>(site.runtime->disk());
  states = std::make_unique<kv::TabletSurroundings>(
      kv::TabletSurroundings{*site.runtime, site.loop(), *stores, ids, *snapshots, buffers, row_cache});
  set = std::make_unique<ReplicaSet>(
      site.loop(),
      ReplicaSet::Surroundings{*site.directories, *tables, *states, leaders, isr,
                               [this](const TableBucket& bucket) { return known.contains(bucket); }, nullptr,
                               lake},
      ReplicaSet::Config{.in_sync = {.min_in_sync = min_in_sync},
                         .log = site.config,
                         .fetch = {.server = ServerId(0), .incarnation = site.directory->life().incarnation},
                         .failed = [this](ReplicaFailure failure) { failed.push_back(std::move(failure)); },
                         .settle_transactions = settle_transactions,
                         .check_metadata = [this] { return metadata_check; }});
}

void ReplicaSite::close() {
  site.run(close_all(*set));
  set.reset();
  states.reset();
  snapshots.reset();
  stores.reset();
  tables.reset();
}

void ReplicaSite::restart() {
  close();
  site.restart(true);
  open();
}

void ReplicaSite::crash(async::Crash kind) {
  site.machine.crash(kind);
  close();
  site.restart(false);
  open();
}

Leadership ReplicaSite::order(TableBucket bucket, int32_t epoch, std::vector<int32_t> isr, int32_t leader,
                              int32_t bucket_epoch) {
  Leadership order{.path = {{"db", table_name(bucket.table)}, std::nullopt}, .bucket = bucket};
  for (int32_t server : isr) order.replicas.push_back(ServerId(server));
  order.state = {.leader = ServerId(leader), .leader_epoch = LeaderEpoch(epoch), .isr = order.replicas};
  order.state.bucket_epoch = BucketEpoch(bucket_epoch < 0 ? epoch : bucket_epoch);
  return order;
}

ErrorCode ReplicaSite::lead(Leadership order) {
  std::vector<Leadership> orders;
  orders.push_back(std::move(order));
  const BucketErrors errors = site.run(set->lead_or_follow(std::move(orders)));
  return errors.empty() ? ErrorCode::kNone : errors.front().second.code;
}

std::shared_ptr<Replica> ReplicaSite::leader(TableBucket bucket, int32_t epoch) {
  STROM_CHECK(lead(order(bucket, epoch)) == ErrorCode::kNone, "the replica does not lead");
  return find(bucket);
}

Result<Offset> ReplicaSite::append(Replica& replica, int32_t records, Acks acks) {
  auto answer =
      site.run(replica.append(log::testing::batch({.records = records}), acks, in(std::chrono::seconds(1))));
  if (!answer.ok()) return answer.error();
  return answer->base_offset;
}

Result<kv::PutResult> ReplicaSite::put(Replica& replica,
                                       const std::vector<std::pair<int32_t, std::string>>& rows, Acks acks) {
  format::KvBatchBuilder batch({.schema = model::SchemaId(1)});
  for (const auto& [a, b] : rows) {
    const format::RowValue row{{format::Value(a), format::Value(b)}};
    batch.put(users_key(*replica.kv().value(), a).view(),
              format::encode_row(format::RowFormat::kCompacted, two_columns().row_type(), row).value());
  }
  return site.run(
      replica.put({.records = Slice::own(std::move(batch).finish())}, acks, in(std::chrono::seconds(1))));
}

Result<std::optional<std::string>> ReplicaSite::lookup(Replica& replica, int32_t a) {
  auto tablet = STROM_TRY(replica.kv());
  const auto values = STROM_TRY(site.run(tablet->lookup({users_key(*tablet, a)})));
  if (!values[0]) return std::optional<std::string>();
  const format::KvValue value = format::KvValue::parse(values[0]->view()).value();
  const auto row = format::decode_row(format::RowFormat::kCompacted, two_columns().row_type(), value.row);
  return std::optional(row->fields[1].get<std::string>());
}

std::string ReplicaSite::batches(const rpc::Payload& records) {
  std::string text;
  for (const auto& header : log::testing::headers_of(records.flatten())) {
    text += fmt::format("{}{}+{}", text.empty() ? "" : " ", header.base_offset, header.record_count);
  }
  return text;
}

Buffer arrow_batch(int32_t first, int32_t records, bool statistics) {
  format::arrow::ArrowWriter rows(two_columns().row_type());
  format::StatisticsCollector collector(two_columns(), {0, 1});
  for (int32_t i = 0; i < records; ++i) {
    const format::RowValue row{{format::Value(first + i), format::Value("x")}};
    rows.add(row).value();
    collector.add(row);
  }
  format::LogBatchSpec spec;
  if (statistics) spec = {.magic = format::LogMagic::kV1, .statistics = collector.finish().value()};
  format::LogBatchBuilder batch(std::move(spec));
  batch.set_arrow({}, rows.finish(), records);
  return std::move(batch).finish();
}

std::shared_ptr<const format::BatchFilter> where_a_is(int32_t value) {
  auto schema = std::make_shared<const model::Schema>(two_columns());
  auto predicate =
      format::Predicate::compare(*schema, 0, format::Operator::kEqual, {format::Value(value)}).value();
  return std::make_shared<const format::BatchFilter>(
      predicate, model::SchemaId(1),
      std::map<model::SchemaId, std::shared_ptr<const model::Schema>>{{model::SchemaId(1), schema}});
}

}  // namespace strom::replica::testing

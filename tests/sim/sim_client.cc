#include "tests/sim/sim_client.h"

#include "model/table_descriptor.h"
#include "model/table_options.h"
#include "rpc/proto/database.pb.h"
#include "rpc/proto/dropped.pb.h"
#include "rpc/proto/log.pb.h"
#include "rpc/proto/metadata.pb.h"
#include "rpc/proto/partition.pb.h"
#include "rpc/proto/status.pb.h"
#include "rpc/proto/table.pb.h"
#include "tests/sim/keyed_table.h"

namespace strom::sim {

using async::Task;
using rpc::ApiKey;

namespace {

constexpr int kServerPort = 9123;

template <class T>
Status status_of(const Result<T>& result) {
  if (result.ok()) return {};
  return result.error();
}

void set_path(proto::PbTablePath* to, const model::TablePath& from) {
  to->set_database_name(from.database);
  to->set_table_name(from.table);
}

void set_partition(proto::PbPartitionSpec* to, const std::string& value) {
  auto* entry = to->add_partition_key_values();
  entry->set_key("p");
  entry->set_value(value);
}

model::TableDescriptor descriptor_of(int32_t buckets, bool partitioned) {
  model::SchemaBuilder schema;
  schema.column("a", model::DataType::string());
  if (partitioned) schema.column("p", model::DataType::string());
  model::TableDescriptor table{.schema = schema.build().value(),
                               .distribution = model::Distribution{buckets}};
  if (partitioned) table.partition_keys = {"p"};
  table.properties.set(model::kLogFormatKey, "INDEXED");
  return table;
}

std::string json_with(model::TableDescriptor table, const std::map<std::string, std::string>& properties) {
  for (const auto& [key, value] : properties) table.properties.set(key, value);
  return table.to_json();
}

Task<void> close_channel(std::shared_ptr<rpc::TcpChannel> channel) { co_await channel->close(); }

template <class Buckets>
void add_states(model::TableId table, std::optional<model::PartitionId> partition, const Buckets& from,
                std::vector<BucketState>& to) {
  for (const proto::PbBucketMetadata& bucket : from) {
    to.push_back({{table, partition, model::BucketId(bucket.bucket_id())},
                  bucket.has_leader_id() ? bucket.leader_id() : -1,
                  bucket.has_leader_epoch() ? bucket.leader_epoch() : -1});
  }
}

// What a request is about, which has one leader.
template <class Request>
model::TableBucket first_bucket(const Request& request) {
  const auto& bucket = request.buckets.at(0);
  return {request.table, bucket.partition, bucket.bucket};
}
model::TableBucket first_bucket(const rpc::FetchLogRequest& request) {
  const auto& table = request.tables.at(0);
  return {table.table, table.buckets.at(0).partition, table.buckets.at(0).bucket};
}

template <class Response>
bool has_errors(const Response& response) {
  return std::ranges::any_of(response.buckets, [](const auto& bucket) { return bucket.error.has_value(); });
}
bool has_errors(const rpc::FetchLogResponse& response) {
  return std::ranges::any_of(response.tables, [](const auto& table) { return has_errors(table); });
}

}  // namespace

SimClient::SimClient(async::SimWorld& world, const std::string& name, std::string server)
    : world_(world),
      name_(name),
      server_(std::move(server)),
      runtime_(world.add_machine(name).boot()),
      connected_(runtime_->loop(0)) {}

SimClient::SimClient(async::SimWorld& world, const std::string& name, Whereabouts* cluster)
    : SimClient(world, name) {
  cluster_ = cluster;
}

SimClient::~SimClient() {
  for (const auto& [server, line] : lines_) STROM_CHECK(line.channel == nullptr, "{} was not closed", name_);
}

std::string SimClient::coordinator() {
  if (cluster_ == nullptr) return server_;
  if (known_.coordinator.empty()) known_.coordinator = cluster_->leading_coordinator();
  return known_.coordinator;
}

std::string SimClient::tablet_server() {
  if (cluster_ == nullptr) return server_;
  if (known_.tablet_server.empty()) known_.tablet_server = cluster_->any_tablet_server();
  return known_.tablet_server;
}

std::string SimClient::leader(const model::TableBucket& bucket) {
  if (cluster_ == nullptr) return server_;
  std::string& known = known_.leaders[bucket];
  if (known.empty()) known = cluster_->leader_of(bucket);
  return known;
}

std::vector<model::TableBucket> SimClient::with_one_leader(std::vector<model::TableBucket> buckets,
                                                           size_t one) {
  if (cluster_ == nullptr || buckets.size() < 2) return buckets;
  const std::string chosen = leader(buckets.at(one));
  std::erase_if(buckets, [&](const model::TableBucket& bucket) { return leader(bucket) != chosen; });
  return buckets;
}

Task<Result<SimClient::Channel>> SimClient::channel(std::string server) {
  if (server.empty()) {
    look_again();
    co_return make_error(ErrorCode::kLeaderNotAvailable, "{} finds nobody to ask", name_);
  }
  const async::Deadline until = deadline();
  Line& line = lines_[server];
  while (line.connecting) {
    if (co_await connected_.wait(until) != async::WaitResult::kReady) {
      co_return make_error(ErrorCode::kNetwork, "{} waited too long for its connection", name_);
    }
  }
  if (line.channel != nullptr && line.channel->connected()) co_return line.channel;
  line.connecting = true;
  if (line.channel != nullptr) co_await close_channel(std::exchange(line.channel, nullptr));
  auto made =
      co_await rpc::TcpChannel::connect(runtime_->network(), loop(), {server, kServerPort}, {}, until);
  if (made.ok()) line.channel = std::move(*made);
  line.connecting = false;
  connected_.notify_all();
  if (made.ok()) co_return line.channel;
  look_again();
  co_return std::move(made).error();
}

template <ApiKey kKey>
Task<Result<typename rpc::ApiMessages<kKey>::Response>> SimClient::call(
    std::string server, typename rpc::ApiMessages<kKey>::Request request) {
  Channel to = STROM_CO_TRY(co_await channel(std::move(server)));
  auto answer = co_await rpc::call<kKey>(*to, std::move(request), deadline());
  if (!answer.ok()) look_again();
  co_return answer;
}

template <class Response, class Request>
Task<Result<Response>> SimClient::call_leader(ApiKey key, model::TableBucket bucket, Request request) {
  Channel to = STROM_CO_TRY(co_await channel(leader(bucket)));
  auto answer = co_await rpc::call_as<Response>(*to, key, std::move(request), deadline());
  if (!answer.ok() || has_errors(*answer)) look_again();
  co_return answer;
}

Task<Status> SimClient::connect(model::TableBucket bucket) {
  co_return status_of(co_await channel(leader(bucket)));
}

Task<Status> SimClient::create_database(std::string name) {
  proto::CreateDatabaseRequest request;
  request.set_database_name(name);
  request.set_ignore_if_exists(true);
  co_return status_of(co_await call<ApiKey::kCreateDatabase>(coordinator(), std::move(request)));
}

Task<Status> SimClient::create(model::TablePath path, std::string descriptor) {
  proto::CreateTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_json(std::move(descriptor));
  request.set_ignore_if_exists(true);
  co_return status_of(co_await call<ApiKey::kCreateTable>(coordinator(), std::move(request)));
}

Task<Status> SimClient::create_table(model::TablePath path, int32_t buckets, bool partitioned) {
  return create(std::move(path), json_with(descriptor_of(buckets, partitioned), table_properties_));
}

Task<Status> SimClient::create_keyed_table(model::TablePath path, int32_t buckets) {
  return create(std::move(path), json_with(KeyedTable::descriptor(buckets), table_properties_));
}

Task<Status> SimClient::drop_table(model::TablePath path) {
  proto::DropTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(true);
  co_return status_of(co_await call<ApiKey::kDropTable>(coordinator(), std::move(request)));
}

Task<Status> SimClient::drop_and_keep(model::TablePath path) {
  proto::DropTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(true);
  request.mutable_options()->set_purge(false);
  co_return status_of(co_await call<ApiKey::kDropTable>(coordinator(), std::move(request)));
}

Task<Status> SimClient::undrop_table(model::TablePath path, model::TableId id, bool accept_loss) {
  proto::UndropTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_table_id(id.value);
  request.set_accept_loss(accept_loss);
  co_return status_of(co_await call<ApiKey::kUndropTable>(coordinator(), std::move(request)));
}

Task<Status> SimClient::create_partition(model::TablePath path, std::string value) {
  proto::CreatePartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_partition(request.mutable_partition_spec(), value);
  request.set_ignore_if_not_exists(true);
  co_return status_of(co_await call<ApiKey::kCreatePartition>(coordinator(), std::move(request)));
}

Task<Status> SimClient::drop_partition(model::TablePath path, std::string value) {
  proto::DropPartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_partition(request.mutable_partition_spec(), value);
  request.set_ignore_if_not_exists(true);
  co_return status_of(co_await call<ApiKey::kDropPartition>(coordinator(), std::move(request)));
}

Task<Status> SimClient::drop_and_keep_partition(model::TablePath path, std::string value) {
  proto::DropPartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_partition(request.mutable_partition_spec(), value);
  request.set_ignore_if_not_exists(true);
  request.set_strom_purge(false);
  co_return status_of(co_await call<ApiKey::kDropPartition>(coordinator(), std::move(request)));
}

Task<Result<std::vector<int64_t>>> SimClient::replacements(model::TablePath path) {
  proto::ListReplacementsRequest request;
  set_path(request.mutable_table_path(), path);
  const auto response =
      STROM_CO_TRY(co_await call<ApiKey::kListReplacements>(coordinator(), std::move(request)));
  std::vector<int64_t> ids;
  for (const proto::PbReplacement& replacement : response.replacements()) ids.push_back(replacement.id());
  co_return ids;
}

Task<Status> SimClient::undo(model::TablePath path, int64_t replacement, bool accept_loss) {
  proto::UndoReplacementRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_id(replacement);
  request.set_accept_loss(accept_loss);
  co_return status_of(co_await call<ApiKey::kUndoReplacement>(coordinator(), std::move(request)));
}

Task<Result<bool>> SimClient::table_exists(model::TablePath path) {
  proto::TableExistsRequest request;
  set_path(request.mutable_table_path(), path);
  auto response = STROM_CO_TRY(co_await call<ApiKey::kTableExists>(tablet_server(), std::move(request)));
  co_return response.exists();
}

Task<Result<model::TableId>> SimClient::table_id(model::TablePath path) {
  proto::GetTableInfoRequest request;
  set_path(request.mutable_table_path(), path);
  auto response = STROM_CO_TRY(co_await call<ApiKey::kGetTableInfo>(tablet_server(), std::move(request)));
  co_return model::TableId(response.table_id());
}

Task<Result<std::vector<std::string>>> SimClient::partitions(model::TablePath path) {
  proto::ListPartitionInfosRequest request;
  set_path(request.mutable_table_path(), path);
  auto response =
      STROM_CO_TRY(co_await call<ApiKey::kListPartitionInfos>(tablet_server(), std::move(request)));
  std::vector<std::string> values;
  for (const auto& info : response.partitions_info()) {
    values.push_back(info.partition_spec().partition_key_values(0).value());
  }
  co_return values;
}

Task<Result<std::vector<BucketState>>> SimClient::buckets(model::PhysicalTablePath path) {
  proto::MetadataRequest request;
  if (path.partition) {
    auto* partition = request.add_partitions_path();
    partition->set_database_name(path.path.database);
    partition->set_table_name(path.path.table);
    partition->set_partition_name(*path.partition);
  } else {
    set_path(request.add_table_path(), path.path);
  }
  auto response = STROM_CO_TRY(co_await call<ApiKey::kGetMetadata>(tablet_server(), std::move(request)));
  std::vector<BucketState> states;
  if (path.partition) {
    for (const auto& partition : response.partition_metadata()) {
      add_states(model::TableId(partition.table_id()), model::PartitionId(partition.partition_id()),
                 partition.bucket_metadata(), states);
    }
  } else {
    for (const auto& table : response.table_metadata()) {
      add_states(model::TableId(table.table_id()), std::nullopt, table.bucket_metadata(), states);
    }
  }
  co_return states;
}

Task<Result<model::WriterId>> SimClient::init_writer() {
  auto response =
      STROM_CO_TRY(co_await call<ApiKey::kInitWriter>(tablet_server(), proto::InitWriterRequest()));
  co_return model::WriterId(response.writer_id());
}

Task<Result<rpc::ProduceLogResponse>> SimClient::produce(rpc::ProduceLogRequest request) {
  const model::TableBucket bucket = first_bucket(request);
  return call_leader<rpc::ProduceLogResponse>(ApiKey::kProduceLog, bucket, std::move(request));
}

Task<Result<rpc::FetchLogResponse>> SimClient::fetch(rpc::FetchLogRequest request) {
  const model::TableBucket bucket = first_bucket(request);
  return call_leader<rpc::FetchLogResponse>(ApiKey::kFetchLog, bucket, std::move(request));
}

Task<Result<rpc::PutKvResponse>> SimClient::put(rpc::PutKvRequest request) {
  const model::TableBucket bucket = first_bucket(request);
  return call_leader<rpc::PutKvResponse>(ApiKey::kPutKv, bucket, std::move(request));
}

Task<Result<rpc::LookupResponse>> SimClient::lookup(rpc::LookupRequest request) {
  const model::TableBucket bucket = first_bucket(request);
  return call_leader<rpc::LookupResponse>(ApiKey::kLookup, bucket, std::move(request));
}

Task<Result<model::Offset>> SimClient::latest_offset(model::TableBucket bucket) {
  proto::ListOffsetsRequest request;
  request.set_follower_server_id(-1);
  request.set_offset_type(1);
  request.set_table_id(bucket.table.value);
  if (bucket.partition) request.set_partition_id(bucket.partition->value);
  request.add_bucket_id(bucket.bucket.value);
  auto response = STROM_CO_TRY(co_await call<ApiKey::kListOffsets>(leader(bucket), std::move(request)));
  const auto& answer = response.buckets_resp(0);
  if (answer.has_error_code()) {
    look_again();
    co_return Error{ErrorCode(answer.error_code()), answer.error_message()};
  }
  co_return model::Offset(answer.offset());
}

Task<Result<std::string>> SimClient::health() {
  const auto status =
      STROM_CO_TRY(co_await call<ApiKey::kGetClusterStatus>(coordinator(), proto::GetClusterStatusRequest()));
  std::string issues;
  for (const auto& issue : status.issues()) issues += fmt::format("{}: {}\n", issue.code(), issue.message());
  co_return issues;
}

Task<void> SimClient::close() {
  for (auto& [server, line] : lines_) {
    while (line.connecting) co_await connected_.wait(deadline());
    if (line.channel != nullptr) co_await close_channel(std::exchange(line.channel, nullptr));
  }
}

}  // namespace strom::sim

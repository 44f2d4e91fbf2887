#include "server/apis_testing.h"

#include "kv/memory_stores.h"

namespace strom::server {

using async::Task;
using rpc::ApiKey;

ApisTest::ApisTest(std::vector<std::pair<std::string, std::string>> options)
    : more_options_(std::move(options)) {}

void ApisTest::SetUp() {
  std::vector<OptionSetting> settings{{"bind.listeners", "CLIENT://host:0, FLUSS://host:0", "test"},
                                      {"internal.listener.name", "FLUSS", "test"},
                                      {"data.dir", test_->directory() + "/strom", "test"}};
  for (const auto& [key, value] : more_options_) settings.push_back({key, value, "test"});
  auto options = Options::from_settings(settings);
  ASSERT_TRUE(options.ok()) << options.error().message;
  options_ = std::move(*options);
  store_ = std::make_unique<metastore::SimMetastoreService>(world());
  run([this] { return start(); });
  ASSERT_NE(channel_, nullptr);
  send<ApiKey::kCreateDatabase>(database("db"));
}

void ApisTest::TearDown() {
  run([this] { return stop(); });
}

void ApisTest::restart() {
  run([this] { return stop(); });
  run([this] { return start(); });
  ASSERT_NE(channel_, nullptr);
}

Task<void> ApisTest::start() {
  auto server = co_await Server::start(
      test_->runtime(), options_, metrics_,
      {.open_metastore = [this](async::Runtime&, async::EventLoop& loop, std::string) { return open(loop); },
       .make_stores = [](async::Runtime& runtime,
                         log::FileCache&) { return kv::make_memory_stores(runtime.disk()); }});
  EXPECT_TRUE(server.ok()) << server.error().message;
  if (!server.ok()) co_return;
  server_ = std::move(*server);
  // The second listener: its addresses are what answers must have. It is the internal one, so that tests can
  // send control requests.
  const model::Endpoint& endpoint = server_->endpoints()[1];
  auto channel = co_await rpc::TcpChannel::connect(test_->runtime().network(), loop(),
                                                   {endpoint.host, endpoint.port}, {}, async::Deadline{});
  EXPECT_TRUE(channel.ok()) << channel.error().message;
  if (channel.ok()) channel_ = std::move(*channel);
}

Task<void> ApisTest::stop() {
  if (channel_) co_await channel_->close();
  if (server_) EXPECT_TRUE((co_await server_->stop()).ok());
  channel_.reset();
  server_.reset();
}

Task<Result<std::unique_ptr<metastore::Metastore>>> ApisTest::open(async::EventLoop& loop) {
  co_return store_->connect(loop);
}

proto::CreateDatabaseRequest ApisTest::database(const std::string& name) {
  proto::CreateDatabaseRequest request;
  request.set_database_name(name);
  request.set_ignore_if_exists(false);
  return request;
}

proto::CreateTableRequest ApisTest::table(const std::string& name, std::vector<std::string> partition_keys,
                                          model::Properties properties) {
  auto schema = model::SchemaBuilder()
                    .column("id", model::DataType::integer())
                    .column("day", model::DataType::string())
                    .build();
  model::TableDescriptor descriptor{.schema = schema.value(),
                                    .partition_keys = std::move(partition_keys),
                                    .distribution = model::Distribution{3, {}},
                                    .properties = std::move(properties)};
  proto::CreateTableRequest request;
  write(model::TablePath{"db", name}, *request.mutable_table_path());
  request.set_table_json(descriptor.to_json());
  request.set_ignore_if_exists(false);
  return request;
}

proto::CreatePartitionRequest ApisTest::partition(const std::string& table, const std::string& day) {
  proto::CreatePartitionRequest request;
  write(model::TablePath{"db", table}, *request.mutable_table_path());
  write(model::PartitionSpec{{{"day", day}}}, *request.mutable_partition_spec());
  request.set_ignore_if_not_exists(false);
  return request;
}

proto::PbAlterConfig ApisTest::option(const std::string& key, const std::string& value, int32_t operation) {
  proto::PbAlterConfig change;
  change.set_config_key(key);
  change.set_config_value(value);
  change.set_op_type(operation);
  return change;
}

}  // namespace strom::server

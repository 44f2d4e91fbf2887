#include "server/kafka/topic_creation.h"

#include "rpc/proto/database.pb.h"
#include "rpc/proto/table.pb.h"
#include "server/convert/names.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<proto::CreateTableResponse>> create_topic_table(rpc::Channel& coordinator,
                                                            proto::CreateTableRequest table,
                                                            async::Deadline deadline) {
  auto created = co_await rpc::call<rpc::ApiKey::kCreateTable>(coordinator, table, deadline);
  if (created.code() == ErrorCode::kDatabaseNotExist) {
    proto::CreateDatabaseRequest database;
    database.set_database_name(table.table_path().database_name());
    database.set_ignore_if_exists(true);
    STROM_CO_TRY(
        co_await rpc::call<rpc::ApiKey::kCreateDatabase>(coordinator, std::move(database), deadline));
    created = co_await rpc::call<rpc::ApiKey::kCreateTable>(coordinator, std::move(table), deadline);
  }
  co_return created;
}

}  // namespace

Status check_new_topic(const KafkaCall& call, std::string_view name) {
  const TopicCatalog& catalog = call.shard.topics;
  STROM_TRY(model::validate_topic_name(name));
  STROM_TRY(call.authorize_creation(name));
  if (const std::optional<model::TablePath> path = model::table_named_like(name)) {
    const MetadataCache::Table* table = call.services().metadata().find(*path);
    if (table != nullptr && !table->info->is_topic())
      return kafka::error(kafka::Code::kTopicAlreadyExists, "{} already exists as a table", name);
  }
  const MetadataCache::Table* in_place =
      call.services().metadata().find(model::TablePath{catalog.database(), model::topic_table_name(name)});
  if (in_place == nullptr) return {};
  if (in_place->info->options.topic.name == name)
    return kafka::error(kafka::Code::kTopicAlreadyExists, "topic {} already exists", name);
  return kafka::error(kafka::Code::kInvalidTopic,
                      "topic {} needs the table {}, which already exists; choose another name", name,
                      in_place->info->path);
}

Task<Result<std::optional<model::TableId>>> create_topic(KafkaCall call, model::TableDescriptor descriptor,
                                                         ReplicaLists assignment, async::Deadline deadline) {
  const std::string* name = descriptor.properties.find(model::kKafkaTopicKey);
  STROM_CHECK(name != nullptr, "the descriptor is not that of a topic");
  STROM_CO_TRY(check_new_topic(call, *name));
  const model::TablePath path{call.shard.topics.database(), model::topic_table_name(*name)};
  proto::CreateTableRequest request;
  write(path, *request.mutable_table_path());
  request.set_table_json(descriptor.to_json());
  request.set_ignore_if_exists(false);
  for (const std::vector<int32_t>& servers : assignment)
    request.add_assignment()->mutable_server_id()->Add(servers.begin(), servers.end());
  const auto created = co_await create_topic_table(call.shard.coordinator(), std::move(request), deadline);
  call.audit({{"topic", *name}, {"table", path.to_string()}},
             created.ok() ? Status() : Status(created.error()));
  if (!created.ok()) co_return assignment.empty() ? created.error() : as_assignment_error(created.error());
  co_return created->has_table_id() ? std::optional(model::TableId(created->table_id())) : std::nullopt;
}

Task<Status> create_topic_on_first_use(KafkaCall call, std::string name, async::Deadline deadline) {
  const KafkaDefaults defaults = STROM_CO_TRY(co_await begin_admin_request(call, 1));
  model::TableDescriptor descriptor = model::topic_descriptor(name);
  STROM_CO_TRY(kafka::apply_new_settings(descriptor, {}, defaults.broker));
  if (model::table_named_like(name)) descriptor.custom_properties.set(model::kProvisionalTopicKey, "true");
  STROM_CO_TRY(co_await create_topic(call, std::move(descriptor), ReplicaLists(), deadline));
  co_return Status();
}

}  // namespace strom::server

// Calls of a connection in terms of messages. Internal to src/client: include the generated header of the
// messages, too. Lives on: the connection's loop.
#pragma once

#include "client/admin.h"
#include "model/table_path.h"
#include "rpc/typed.h"

namespace strom::client {

template <rpc::ApiKey kKey>
using RequestOf = typename rpc::ApiMessages<kKey>::Request;
template <rpc::ApiKey kKey>
using ResponseOf = typename rpc::ApiMessages<kKey>::Response;

// Any server; for what only reads.
template <rpc::ApiKey kKey>
async::Task<Result<ResponseOf<kKey>>> ask_any(Connection& connection, RequestOf<kKey> request,
                                              async::Deadline deadline) {
  Slice body = STROM_CO_TRY(co_await connection.ask_any(kKey, rpc::encode_body(request), deadline));
  co_return rpc::decode_body<ResponseOf<kKey>>(body);
}

template <rpc::ApiKey kKey>
async::Task<Result<ResponseOf<kKey>>> ask_coordinator(Connection& connection, RequestOf<kKey> request,
                                                      Repeat repeat, async::Deadline deadline) {
  Slice body =
      STROM_CO_TRY(co_await connection.ask_coordinator(kKey, rpc::encode_body(request), repeat, deadline));
  co_return rpc::decode_body<ResponseOf<kKey>>(body);
}

// The same without a use for the answer, which has no content.
template <rpc::ApiKey kKey>
async::Task<Status> order(Connection& connection, RequestOf<kKey> request, Repeat repeat,
                          async::Deadline deadline) {
  auto body = co_await connection.ask_coordinator(kKey, rpc::encode_body(request), repeat, deadline);
  if (!body.ok()) co_return std::move(body).error();
  co_return Status();
}

// Of a message with database_name and table_name.
template <class Path>
void set_path(Path* to, const model::TablePath& from) {
  to->set_database_name(from.database);
  to->set_table_name(from.table);
}

// Of a PbPartitionSpec.
template <class Spec>
void set_spec(Spec* to, const model::PartitionSpec& from) {
  for (const auto& [key, value] : from.entries) {
    auto* entry = to->add_partition_key_values();
    entry->set_key(key);
    entry->set_value(value);
  }
}

// Of a request with config_changes.
template <class Request>
void add_changes(Request& request, const std::vector<PropertyChange>& changes) {
  constexpr int32_t kSet = 0;
  constexpr int32_t kDelete = 1;
  for (const PropertyChange& change : changes) {
    auto* added = request.add_config_changes();
    added->set_config_key(change.key);
    if (change.value) added->set_config_value(*change.value);
    added->set_op_type(change.value ? kSet : kDelete);
  }
}

}  // namespace strom::client

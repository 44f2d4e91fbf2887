#include "admin/idempotency_keys.h"

#include "client/admin.h"
#include "client/lookuper.h"
#include "client/upsert_writer.h"
#include "model/idempotency_table.h"

namespace strom::admin {

namespace {

format::Value claim_value(const std::string& hash) { return Buffer(hash.begin(), hash.end()); }

async::Task<Result<std::unique_ptr<client::UpsertWriter>>> open_claim_writer(client::Connection& connection,
                                                                             int32_t replication_factor,
                                                                             async::Deadline deadline) {
  const model::TablePath& path = model::idempotency_table_path();
  // The merge engine ignores a repeated row, so the servers need not remember the writer.
  client::UpsertOptions options;
  options.writer.idempotent = false;
  auto writer = co_await client::UpsertWriter::open(connection, path, options, deadline);
  if (writer.code() != ErrorCode::kTableNotExist && writer.code() != ErrorCode::kDatabaseNotExist)
    co_return writer;
  model::TableDescriptor descriptor = model::idempotency_table_descriptor();
  descriptor.properties.set(model::kReplicationFactorKey, std::to_string(replication_factor));
  client::Admin cluster(connection);
  STROM_CO_TRY(
      co_await cluster.create_table(path, std::move(descriptor), client::IfExists::kIgnore, deadline));
  co_return co_await client::UpsertWriter::open(connection, path, options, deadline);
}

}  // namespace

async::Task<Result<bool>> claim_idempotency_key(client::Connection& connection, KeyClaim claim,
                                                async::Deadline deadline) {
  const format::RowValue row{{claim_value(claim.key), claim_value(claim.content)}};
  const auto writer =
      STROM_CO_TRY(co_await open_claim_writer(connection, claim.replication_factor, deadline));
  Status written = co_await writer->upsert(row, deadline);
  if (written.ok()) written = co_await writer->flush(deadline);
  co_await writer->close();
  if (!written.ok()) co_return written.error();
  const auto lookuper = STROM_CO_TRY(
      co_await client::Lookuper::open(connection, model::idempotency_table_path(), {}, deadline));
  format::RowValue key;
  key.fields.push_back(row.fields[0]);
  const auto first = co_await lookuper->lookup(std::move(key), deadline);
  co_await lookuper->close();
  if (!first.ok()) co_return first.error();
  if (!first->has_value()) co_return Error{ErrorCode::kNetwork, "the key has just expired; retry"};
  co_return **first == row;
}

}  // namespace strom::admin

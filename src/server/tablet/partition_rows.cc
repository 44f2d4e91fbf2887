#include "server/tablet/partition_rows.h"

#include "format/partition_check.h"
#include "kv/put_merge.h"
#include "server/core/client_errors.h"
#include "server/core/client_faults.h"

namespace strom::server {

using async::Task;

namespace {

template <class Batch, class Format>
Task<Status> check_batch_partition(replica::Replica& replica, Batch batch, Format encoding,
                                   const CheckedWriter* writer) {
  STROM_CO_TRY(batch.check_crc());
  std::shared_ptr<const model::Schema> other;
  if (batch.schema() != replica.table().schema_id)
    other = STROM_CO_TRY(co_await replica.schema(batch.schema()));
  const model::TableInfo& table = replica.table();
  const auto partition =
      STROM_CO_TRY(model::ResolvedPartition::from_name(table.partition_keys, *replica.path().partition));
  const Status checked = format::check_partition(batch, encoding, other ? *other : table.schema, partition);
  if (checked.code() != ErrorCode::kPartitionSpecInvalid) co_return kv::not_retriable(checked);
  writer->faults->refused_batch(*writer->connection, table.path, replica.loop().now());
  co_return reword(checked.error(), "table {} refused a batch: {}; {}", table.path, checked.error().message,
                   kMixedPartitionsRemedy);
}

}  // namespace

std::shared_ptr<const CheckedWriter> checked_writer(const Services& services,
                                                    const rpc::RequestContext& context) {
  if (routes_like_java(*context.connection)) return nullptr;
  return std::make_shared<const CheckedWriter>(
      CheckedWriter{context.connection, services.facts().client_faults});
}

Task<Status> check_partition_rows(replica::Replica& replica, WriteKind kind, Slice records,
                                  std::shared_ptr<const CheckedWriter> writer) {
  // The replica refuses the wrong kind of write by itself.
  if (!replica.path().partition || replica.table().has_primary_key() != (kind == WriteKind::kPut))
    co_return Status();
  if (kind == WriteKind::kPut) {
    const auto batch = STROM_CO_TRY(format::KvBatchView::parse(records.view()));
    co_return co_await check_batch_partition(replica, batch, replica.table().options.kv_format, writer.get());
  }
  format::LogBatchIterator batches(records.view(), format::PartialTail::kError);
  while (STROM_CO_TRY(batches.next()))
    STROM_CO_TRY(co_await check_batch_partition(replica, batches.batch(), replica.table().options.log_format,
                                                writer.get()));
  co_return Status();
}

}  // namespace strom::server

#include "server/transactions/transaction_list.h"

#include <algorithm>

#include "kafka/transaction/transaction_rows.h"
#include "server/transactions/coordinate_transaction.h"

namespace strom::server {

using async::Task;
using kafka::TransactionRow;

namespace {

bool passes_filter(const TransactionFilter& filter, const TransactionRow& row) {
  return (filter.states.empty() || filter.states.contains(row.state)) &&
         (filter.producer_ids.empty() || filter.producer_ids.contains(row.producer.id)) &&
         row.started < filter.started_before;
}

// The rows that were in memory are newer than the stored ones, and all others were stored by then.
Task<Result<std::vector<ListedId>>> scan_other_ids(TabletShard& shard, model::TableBucket bucket,
                                                   TransactionFilter filter, std::set<std::string> in_memory,
                                                   size_t max_bytes) {
  LedBucket store(STROM_CO_TRY(shard.replicas.find(bucket)));
  std::vector<ListedId> listed;
  size_t bytes = 0;
  const auto add = [&](ByteView stored) -> Status {
    TransactionRow row = STROM_TRY(kafka::decode_transaction_row(stored));
    if (!passes_filter(filter, row) || in_memory.contains(row.id)) return {};
    bytes += sizeof(ListedId) + row.id.size();
    if (bytes > max_bytes)
      return make_error(ErrorCode::kRecordTooLarge, "the list has more than {} IDs", listed.size());
    listed.push_back({std::move(row.id), row.producer.id, row.state});
    return {};
  };
  STROM_CO_TRY(co_await store.scan(add));
  co_return listed;
}

}  // namespace

Task<Result<std::vector<ListedId>>> list_transactional_ids(TransactionCall call, TransactionFilter filter,
                                                           size_t max_bytes) {
  const bool scans = filter.states.empty() || !std::ranges::all_of(filter.states, kafka::is_unfinished);
  const auto is_needed = [scans](const TransactionRow& row) {
    return scans || kafka::is_unfinished(row.state);
  };
  std::vector<TransactionRow> rows =
      STROM_CO_TRY(co_await select_transactions(call, Consistency::kConfirmed, is_needed));
  std::vector<ListedId> listed;
  std::set<std::string> in_memory;
  for (TransactionRow& row : rows) {
    if (passes_filter(filter, row)) listed.push_back({row.id, row.producer.id, row.state});
    in_memory.insert(std::move(row.id));
  }
  if (!scans) co_return listed;
  auto scan = [bucket = call.bucket, filter = std::move(filter), in_memory = std::move(in_memory),
               max_bytes](TabletShard& shard) mutable {
    return scan_other_ids(shard, bucket, std::move(filter), std::move(in_memory), max_bytes);
  };
  std::vector<ListedId> stored = STROM_CO_TRY(
      co_await call.services.tablet(call.services.owner(call.bucket), std::move(scan), Services::stopping));
  std::ranges::move(listed, std::back_inserter(stored));
  co_return stored;
}

}  // namespace strom::server

// Reads of a TieredLog that need the outcomes of Kafka transactions.
#include "remote/tiered_log.h"
#include "remote/transaction_index.h"

namespace strom::remote {

using async::Task;
using model::Offset;

namespace {

Result<bool> may_have_transactional(const log::ReadResult& read) {
  format::LogBatchIterator batches(read.records.view(), format::PartialTail::kError);
  while (STROM_TRY(batches.next())) {
    if (batches.batch().header().is_transactional()) return true;
  }
  return read.range.size > 0;
}

}  // namespace

// A compaction between the read and the search takes the markers away, but also the aborted records, so the
// second attempt needs no search.
Task<Result<CommittedRead>> TieredLog::read_committed(log::ReadRequest request) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    CommittedRead result{STROM_CO_TRY(co_await read(request))};
    const log::TransactionState& state = local_.transactions();
    if (state.is_known() && request.from > state.history().last_abort) co_return result;
    if (!STROM_CO_TRY(may_have_transactional(result.read))) co_return result;
    auto found = STROM_CO_TRY(co_await transaction_index_->find(request.from, result.read.next_offset));
    if (found.has_met_base) continue;
    result.aborted = std::move(found.ranges);
    co_return result;
  }
  co_return make_error(ErrorCode::kStorage, "bucket {} was compacted during a read at offset {}; retry",
                       local_.bucket(), request.from);
}

Task<Result<std::vector<model::AbortedRange>>> TieredLog::aborted(Offset from, Offset to) {
  auto found = STROM_CO_TRY(co_await transaction_index_->find(from, to));
  co_return std::move(found.ranges);
}

Task<Result<Offset>> TieredLog::stable_end(std::shared_ptr<const RemoteLog> remote) {
  return transaction_index_->stable_end(std::move(remote));
}

}  // namespace strom::remote

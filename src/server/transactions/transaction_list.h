// Lists the transactional IDs of one bucket of the internal table, also those that are only on disk. Used on
// any shard of the bucket's leader.
#pragma once

#include "server/transactions/transaction_calls.h"

namespace strom::server {

// An empty set matches everything.
struct TransactionFilter {
  std::set<kafka::TransactionState> states = {};
  std::set<int64_t> producer_ids = {};
  model::Timestamp started_before{INT64_MAX};
};

struct ListedId {
  std::string id;
  int64_t producer_id = 0;
  kafka::TransactionState state = kafka::TransactionState::kEmpty;
};

// It scans the bucket unless the filter admits only unfinished states. kRecordTooLarge if the result needs
// more than `max_bytes`; other errors are temporary.
async::Task<Result<std::vector<ListedId>>> list_transactional_ids(TransactionCall call,
                                                                  TransactionFilter filter, size_t max_bytes);

}  // namespace strom::server

// Rewrites the files that compaction_policy.h picks. One thread at a time.
#pragma once

#include "paimon/transaction.h"

namespace strom::paimon {

// Adds the rewrites to the transaction. Starts at a random bucket, so that `stop` does not starve the last
// ones.
Status compact_table(Transaction& transaction, const std::function<bool()>& stop);

}  // namespace strom::paimon

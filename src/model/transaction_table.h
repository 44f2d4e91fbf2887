// The internal table that stores Kafka's transactional IDs. Values only, any thread.
// Format: docs/formats/transactions.md.
#pragma once

#include "base/clock.h"
#include "model/table_descriptor.h"
#include "model/table_path.h"

namespace strom::model {

const TablePath& transaction_table_path();

// Has no replication factor, so the cluster's default applies. A row expires `id_retention` after its last
// change, unless its transaction is unfinished.
TableDescriptor transaction_table_descriptor(int32_t bucket_count, Millis id_retention);

}  // namespace strom::model

// What `strom table info` prints.
#pragma once

#include "cli/output/listing.h"
#include "cli/session.h"
#include "model/table_info.h"

namespace strom::app {

// It asks the leaders for the state of the table's indexes, if there are any.
Status print_table(Output output, const model::TableInfo& table, Session& session);

// Each bucket of each partition, with its offsets, leader, replicas and ISR. If offsets are unavailable,
// prints the rest and returns the error.
Status print_buckets(Output output, const model::TableInfo& table, Session& session);

// The local and remote size of each bucket's log.
Status print_sizes(Output output, const model::TableInfo& table, Session& session);

}  // namespace strom::app

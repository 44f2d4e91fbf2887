// Names the open Kafka transactions that hold readers back. Pure; any thread.
#pragma once

#include "rpc/proto/transaction_admin.pb.h"
#include "server/core/status_messages.h"

namespace strom::server {

// `open` has those that one server coordinates, oldest first. A transaction becomes a notice after five
// seconds. It turns health yellow after fifteen minutes, or a minute after its timeout should have ended it.
void add_transaction_issues(const proto::ListTransactionsResponse& open, proto::PbServerStatus& status);

}  // namespace strom::server

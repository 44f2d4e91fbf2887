// The warning of commands that wait for a topic's records, when an open Kafka transaction holds some back.
#pragma once

#include <functional>

#include "cli/session.h"
#include "client/transactions.h"

namespace strom::app {

// Names the open transactions in the selected topics on standard error. Prints nothing if the servers cannot
// list them.
void warn_of_open_transactions(Session& session,
                               const std::function<bool(const client::TransactionTable&)>& selected);

}  // namespace strom::app

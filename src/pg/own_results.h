// The results that the listener computes itself: SHOW, and SELECT lists of constants and session functions.
// Lives on: the port's loop.
#pragma once

#include "pg/statement.h"
#include "pg/transaction.h"

namespace strom::pg {

// Sets the parameter types of a statement that is not a query, and its fields if it has a result.
Failure describe_own_result(Statement& statement, const Settings& settings);
// Gives the portal its fields and rows. set_config() changes the transaction's settings.
Failure write_own_result(Portal& portal, Transaction& transaction);

}  // namespace strom::pg

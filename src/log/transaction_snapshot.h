// The member `transactions` of a writer snapshot. Pure. Format: docs/formats/transaction-log.md.
#pragma once

#include <string>

#include <nlohmann/json_fwd.hpp>

#include "base/result.h"
#include "log/transaction_state.h"

namespace strom::log {

std::string encode_transactions(const TransactionState& state);
// kCorruptMessage if no log can have had this state at `offset`.
Result<TransactionState> decode_transactions(const nlohmann::json& member, model::Offset offset);

}  // namespace strom::log

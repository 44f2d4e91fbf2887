#include "kafka/transaction/transaction_values.h"

#include <algorithm>
#include <array>

#include "base/display_text.h"

namespace strom::kafka {

namespace {

// In the order of TransactionState.
constexpr std::array<std::string_view, 6> kTransactionStateNames = {
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"};

}  // namespace

bool is_valid_transactional_id(std::string_view id) {
  return !id.empty() && id.size() <= kMaxTransactionalIdBytes && is_utf8(id);
}

std::string_view to_string(TransactionState state) {
  return kTransactionStateNames.at(static_cast<size_t>(state));
}

std::optional<TransactionState> parse_transaction_state(std::string_view name) {
  const auto* found = std::ranges::find(kTransactionStateNames, name);
  if (found == kTransactionStateNames.end()) return std::nullopt;
  return static_cast<TransactionState>(found - kTransactionStateNames.begin());
}

bool Participants::includes(const Participants& others) const {
  return std::ranges::all_of(others.buckets, [this](const auto& each) { return buckets.contains(each); }) &&
         std::ranges::all_of(others.groups, [this](const auto& each) { return groups.contains(each); });
}

void Participants::add(const Participants& others) {
  buckets.insert(others.buckets.begin(), others.buckets.end());
  groups.insert(others.groups.begin(), others.groups.end());
}

}  // namespace strom::kafka

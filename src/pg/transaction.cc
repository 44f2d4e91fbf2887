#include "pg/transaction.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/strings.h"

namespace strom::pg {

Failure TransactionReads::merge(pgwire::CutFacts additions) {
  constexpr size_t kFactBytes = 96;
  if (!cut) return std::nullopt;
  size_t bytes = cut_bytes;
  for (const auto& [key, value] : additions) {
    const auto known = cut->find(key);
    if (known == cut->end()) {
      bytes += kFactBytes + key.size();
    } else if (known->second != value) {
      return diagnostic(sqlstate::kSerializationFailure,
                        "two open queries of the transaction have read a table at different times; run the "
                        "transaction again");
    }
  }
  if (Failure failure = charge.resize(bytes)) return failure;
  cut_bytes = bytes;
  cut->merge(additions);
  return std::nullopt;
}

void Transaction::begin(int64_t now_ms) {
  if (reads_ == nullptr) reads_ = std::make_shared<TransactionReads>(memory_, now_ms);
  status_ = pgwire::TransactionStatus::kOpen;
}

void Transaction::begin_query(int64_t now_ms) {
  if (reads_ == nullptr && current_->is_repeatable())
    reads_ = std::make_shared<TransactionReads>(memory_, now_ms);
  if (reads_ == nullptr || reads_->queries++ > 0 || !current_->is_repeatable()) return;
  reads_->cut.emplace();
  reads_->cut_ms = now_ms;
}

Failure Transaction::change(SharedSettings& settings, std::string_view name,
                            const std::optional<std::string>& value) {
  auto changed = std::make_shared<Settings>(*settings);
  Failure failure = value ? changed->set(name, *value) : changed->reset(name, *initial_);
  if (!failure) settings = std::move(changed);
  return failure;
}

Failure Transaction::set(std::string_view name, const std::optional<std::string>& value, bool local) {
  const bool has_local_changes = current_ != lasting_;
  const std::string level = isolation();
  if (Failure failure = change(current_, name, value)) return failure;
  const bool sets_level = equal_ignoring_case(name, "transaction_isolation");
  if (sets_level && reads_ != nullptr && reads_->queries > 0 &&
      current_->is_repeatable() != reads_->cut.has_value())
    return diagnostic(sqlstate::kActiveTransaction, "the isolation level must be set before the first query");
  if (sets_level) return std::nullopt;
  Failure failure;
  if (!local && has_local_changes) failure = change(lasting_, name, value);
  if (!local && !has_local_changes) lasting_ = current_;
  keep_isolation(level);
  return failure;
}

void Transaction::reset_all() {
  const std::string level = isolation();
  current_ = lasting_ = initial_;
  keep_isolation(level);
}

// A new default applies from the next transaction on.
void Transaction::keep_isolation(const std::string& level) {
  if (reads_ != nullptr && level != isolation()) (void)change(current_, "transaction_isolation", level);
}

void Transaction::end(bool commit) {
  if (commit && !failed()) committed_ = lasting_;
  current_ = lasting_ = committed_;
  status_ = pgwire::TransactionStatus::kIdle;
  savepoints_.clear();
  reads_.reset();
}

void Transaction::fail() {
  if (!in_block()) return end(false);
  status_ = pgwire::TransactionStatus::kFailed;
}

Failure Transaction::add_savepoint(const std::string& name) {
  const bool shares_settings = !savepoints_.empty() && savepoints_.front().current == current_;
  Savepoint& savepoint = savepoints_.emplace_front(memory_);
  savepoint.name = name;
  savepoint.serial = next_serial();
  savepoint.lasting = lasting_;
  savepoint.current = current_;
  Failure failure = savepoint.charge.resize(
      sizeof(Savepoint) + name.size() + (shares_settings ? 0 : 2 * (lasting_->bytes() + current_->bytes())));
  if (failure) savepoints_.pop_front();
  return failure;
}

Failure Transaction::drop_savepoints_after(std::string_view name) {
  const auto found = std::ranges::find(savepoints_, name, &Savepoint::name);
  if (found == savepoints_.end())
    return diagnostic(sqlstate::kUnknownSavepoint, R"(savepoint "{}" does not exist)", excerpt(name));
  savepoints_.erase(savepoints_.begin(), found);
  return std::nullopt;
}

Failure Transaction::release(std::string_view name) {
  Failure failure = drop_savepoints_after(name);
  if (!failure) savepoints_.pop_front();
  return failure;
}

Failure Transaction::roll_back_to(std::string_view name) {
  if (Failure failure = drop_savepoints_after(name)) return failure;
  lasting_ = savepoints_.front().lasting;
  current_ = savepoints_.front().current;
  status_ = pgwire::TransactionStatus::kOpen;
  return std::nullopt;
}

}  // namespace strom::pg

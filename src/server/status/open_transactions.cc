#include "server/status/open_transactions.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/clock.h"
#include "base/display_text.h"
#include "base/quantity.h"

namespace strom::server {

namespace {

constexpr Millis kTransactionNoticeAge = std::chrono::seconds(5);
constexpr Millis kTransactionWarningAge = std::chrono::minutes(15);
constexpr Millis kTransactionAbortGrace = std::chrono::minutes(1);
constexpr size_t kNamedTransactions = 5;
constexpr size_t kNamedTransactionParticipants = 3;

bool is_overdue_transaction(const proto::PbOpenTransaction& transaction) {
  return Millis(transaction.age_ms()) >=
         std::min(kTransactionWarningAge, Millis(transaction.timeout_ms()) + kTransactionAbortGrace);
}

std::string held_back_by(const proto::PbOpenTransaction& transaction) {
  std::vector<std::string> names;
  for (const proto::PbTransactionTable& table : transaction.tables())
    names.push_back("topic " + table.topic());
  for (const std::string& group : transaction.groups()) names.push_back("group " + excerpt(group));
  if (names.size() <= kNamedTransactionParticipants) return fmt::format("{}", fmt::join(names, ", "));
  const size_t more = names.size() - kNamedTransactionParticipants;
  names.resize(kNamedTransactionParticipants);
  return fmt::format("{} and {} more", fmt::join(names, ", "), more);
}

std::string transaction_prospect(const proto::PbOpenTransaction& transaction) {
  if (transaction.state() == "Ongoing")
    return "its timeout is " + format_duration(Millis(transaction.timeout_ms()));
  return fmt::format("it is {}, and waits for the leaders of its partitions",
                     transaction.state() == "PrepareCommit" ? "committing" : "aborting");
}

}  // namespace

void add_transaction_issues(const proto::ListTransactionsResponse& open, proto::PbServerStatus& status) {
  const auto add = [&status](bool is_overdue, std::string message) -> proto::PbHealthIssue& {
    proto::PbHealthIssue& issue =
        add_issue(status, Severity::kYellow, "transaction_open", std::move(message));
    if (!is_overdue) issue.set_severity("green");
    issue.set_server_id(status.id());
    return issue;
  };
  size_t count = 0;
  bool is_unnamed_overdue = false;
  for (const proto::PbOpenTransaction& transaction : open.transactions()) {
    if (Millis(transaction.age_ms()) < kTransactionNoticeAge) continue;
    if (transaction.tables().empty() && transaction.groups().empty()) continue;
    if (++count > kNamedTransactions) {
      is_unnamed_overdue |= is_overdue_transaction(transaction);
      continue;
    }
    proto::PbHealthIssue& issue =
        add(is_overdue_transaction(transaction),
            fmt::format("transaction '{}' has been open for {} s, and holds back the readers of {}; {}",
                        excerpt(transaction.transactional_id(), 200), transaction.age_ms() / 1000,
                        held_back_by(transaction), transaction_prospect(transaction)));
    if (transaction.tables_size() == 1) *issue.mutable_table() = transaction.tables(0).path();
  }
  if (count <= kNamedTransactions) return;
  add(is_unnamed_overdue,
      fmt::format("further open transactions on tablet server {}: {}; see `strom transaction list`",
                  status.id(), count - kNamedTransactions));
}

}  // namespace strom::server

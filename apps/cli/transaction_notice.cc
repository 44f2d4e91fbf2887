#include "cli/transaction_notice.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::app {

namespace {

constexpr size_t kNamedOpenTransactions = 5;
// The warning is an extra, and must not hold up a command that works without the transaction coordinators.
constexpr async::Duration kTransactionNoticeTimeout = std::chrono::seconds(2);

}  // namespace

void warn_of_open_transactions(Session& session,
                               const std::function<bool(const client::TransactionTable&)>& selected) {
  const auto list = session.run([&session](async::Deadline until) {
    client::Connection& connection = session.connection();
    return client::list_transactions(connection, std::nullopt,
                                     until.earlier(connection.loop().now() + kTransactionNoticeTimeout));
  });
  if (!list.ok()) return;
  size_t named = 0;
  auto others = static_cast<size_t>(std::ranges::count_if(list->other_tables, selected));
  for (const client::TransactionInfo& transaction : list->transactions) {
    const auto table = std::ranges::find_if(transaction.tables, selected);
    if (table == transaction.tables.end()) continue;
    if (named == kNamedOpenTransactions) {
      ++others;
      continue;
    }
    ++named;
    fmt::print(stderr,
               "warning: transaction '{}' has been open for {} s, and holds back the records of topic {} "
               "from its first one on; see `strom transaction list`\n",
               excerpt(transaction.id, 200), transaction.age.count() / 1000, table->topic);
  }
  if (others == 0) return;
  fmt::print(stderr, "warning: {}open transactions that hold back records: {}\n", named > 0 ? "further " : "",
             others);
}

}  // namespace strom::app

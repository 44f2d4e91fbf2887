#include "server/status/open_transactions.h"

#include <gtest/gtest.h>

namespace strom::server {
namespace {

proto::PbOpenTransaction& add_open_transaction(proto::ListTransactionsResponse& open, int64_t age_s,
                                               int64_t timeout_s) {
  proto::PbOpenTransaction& transaction = *open.add_transactions();
  transaction.set_transactional_id("job\n");
  transaction.set_state("Ongoing");
  transaction.set_age_ms(age_s * 1000);
  transaction.set_timeout_ms(timeout_s * 1000);
  transaction.add_tables()->set_topic("orders");
  return transaction;
}

std::string transaction_severity(int64_t age_s, int64_t timeout_s) {
  proto::ListTransactionsResponse open;
  add_open_transaction(open, age_s, timeout_s);
  proto::PbServerStatus status;
  add_transaction_issues(open, status);
  return status.issues().empty() ? "" : status.issues(0).severity();
}

TEST(OpenTransactions, TurnHealthYellowOnlyWhenOldOrPastTheirTimeout) {
  EXPECT_EQ(transaction_severity(4, 60), "");
  EXPECT_EQ(transaction_severity(5, 60), "green");
  EXPECT_EQ(transaction_severity(119, 60), "green");
  EXPECT_EQ(transaction_severity(120, 60), "yellow");
  EXPECT_EQ(transaction_severity(899, 3600), "green");
  EXPECT_EQ(transaction_severity(900, 3600), "yellow");
}

TEST(OpenTransactions, TheOldestAreNamedAndAnOverdueOneAmongTheRestCounts) {
  proto::ListTransactionsResponse open;
  add_open_transaction(open, 300, 3600).add_groups("readers");
  for (int i = 0; i < 5; ++i) add_open_transaction(open, 200, 3600);
  add_open_transaction(open, 100, 10);
  proto::PbServerStatus status;
  add_transaction_issues(open, status);
  ASSERT_EQ(status.issues_size(), 6);
  EXPECT_EQ(status.issues(0).message(),
            "transaction 'job\\n' has been open for 300 s, and holds back the readers of topic orders, "
            "group readers; its timeout is 1 h");
  EXPECT_EQ(status.issues(4).severity(), "green");
  EXPECT_EQ(status.issues(5).severity(), "yellow");
}

}  // namespace
}  // namespace strom::server

// Stored views, as the coordinator plans them.
#include <random>

#include <gtest/gtest.h>

#include "base/strings.h"
#include "coordinator/plan.h"

namespace strom::coordinator {
namespace {

class ViewPlans : public ::testing::Test {
 protected:
  ViewPlans() {
    state_.epoch = CoordinatorEpoch(1);
    ServersChanged servers;
    servers.joined[ServerId(0)] = {};
    run(std::move(servers));
    run(CreateDatabase{"d", {}, false});
  }

  ErrorCode run(Event event) {
    const Plan made = plan(state_, settings_, {std::move(event), Timestamp(1000), 0});
    for (const Change& change : made.changes) apply(state_, change);
    return made.reply.code();
  }
  ErrorCode create_view(std::string name, std::string query, bool replace = false) {
    return run(CreateView{{"d", std::move(name)}, {std::move(query), {}, {{"x", "INTEGER"}}}, replace});
  }

  State state_;
  Settings settings_{.remote_data_dir = "/remote"};
};

TEST_F(ViewPlans, NoViewSharesItsNameInAnyCase) {
  const model::Schema schema = model::SchemaBuilder().column("k", model::DataType::integer()).build().value();
  std::mt19937 random(7);
  size_t created = 0;
  for (int step = 0; step < 500; ++step) {
    const std::string name(1, std::string_view("aAbB").at(random() % 4));
    const auto action = random() % 4;
    if (action == 0)
      created += create_view(name, std::to_string(step), step % 2 == 0) == ErrorCode::kNone ? 1 : 0;
    if (action == 1) run(CreateTable{{"d", name}, {.schema = schema}});
    if (action == 2) run(DropView{{"d", name}});
    if (action == 3) run(DropTable{{"d", name}});
    std::set<std::string> names;
    for (const auto& [path, table] : state_.tables) names.insert(to_lower(path.table));
    for (const auto& [path, view] : state_.views)
      ASSERT_TRUE(names.insert(to_lower(path.table)).second) << step;
  }
  EXPECT_GT(created, 0U);
  EXPECT_GT(state_.next_table_id, 0);
}

TEST_F(ViewPlans, TheViewsOfAClusterAreLimitedInBytes) {
  const std::string query(model::kMaxViewBytes - 100, 'x');
  for (size_t i = 0; i < model::kMaxTotalViewBytes / model::kMaxViewBytes; ++i)
    ASSERT_EQ(create_view(fmt::format("v{}", i), query), ErrorCode::kNone);
  EXPECT_EQ(create_view("more", query), ErrorCode::kInvalidTable);
  EXPECT_EQ(create_view("v0", query), ErrorCode::kNone);
  EXPECT_EQ(create_view("v0", "SELECT 1"), ErrorCode::kTableAlreadyExist);
  EXPECT_EQ(create_view("v0", "SELECT 1", true), ErrorCode::kNone);
  EXPECT_EQ(create_view("more", query), ErrorCode::kNone);
}

}  // namespace
}  // namespace strom::coordinator

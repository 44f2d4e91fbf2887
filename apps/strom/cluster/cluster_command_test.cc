// What the words of `strom cluster …` are taken for.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "strom/commands.h"

namespace strom::app {
namespace {

using ::testing::ElementsAre;
using Numbers = std::vector<int>;

class ClusterCommandTest : public ::testing::Test {
 protected:
  // What an option or argument of the command has got.
  template <class T = Numbers>
  T parse(const std::string& words, const std::string& command, const std::string& option) {
    app_.parse("cluster " + words);
    return app_.get_subcommand("cluster")->get_subcommand(command)->get_option(option)->as<T>();
  }

  CLI::App app_;
  const Command command_ = add_cluster_command(app_);
};

TEST_F(ClusterCommandTest, ServersStandBeforeTheirTag) {
  EXPECT_THAT(parse("tag 3 4 temporary-offline --remove", "tag", "SERVER"), ElementsAre(3, 4));
  EXPECT_EQ(parse<std::string>("tag 3 4 temporary-offline --remove", "tag", "TAG"), "temporary-offline");
  EXPECT_THROW(app_.parse("cluster tag permanent-offline"), CLI::RequiredError);
  EXPECT_THROW(app_.parse("cluster tag 3 gone"), CLI::ParseError);
}

TEST_F(ClusterCommandTest, GoalsOfARebalance) {
  EXPECT_THAT(parse("rebalance --goal racks,leaders --goal replicas", "rebalance", "--goal"),
              ElementsAre(2, 1, 0));
  EXPECT_THAT(parse("rebalance status --follow", "rebalance", "ACTION"), ElementsAre(1));
  EXPECT_THROW(app_.parse("cluster rebalance --goal speed"), CLI::ParseError);
}

}  // namespace
}  // namespace strom::app

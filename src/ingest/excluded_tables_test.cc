// An excluded table is withheld under every name, whether its source reports IDs or renames.
#include "ingest/excluded_tables.h"

#include <random>

#include <gtest/gtest.h>

#include "ingest/database/state.h"

namespace strom::ingest {
namespace {

TEST(ExcludedTables, FollowsRandomRenamesAcrossCheckpoints) {
  const model::Pipeline pipeline{.name = "p", .exclude = {"a.t0", "a.t1"}};
  for (unsigned seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const bool has_ids = seed % 2 == 0;
    std::vector<ExcludedTables::ListedTable> tables(5);
    for (size_t i = 0; i < tables.size(); ++i) tables[i] = {{"a", fmt::format("t{}", i)}, std::to_string(i)};
    database::State state{.source = {}, .tables = {}, .excluded = ExcludedTables::Record()};
    for (int run = 0; run < 8; ++run) {
      ExcludedTables excluded(pipeline, {}, *state.excluded);
      for (int step = 0; step < run; ++step) {
        // The last table shares no name with the others.
        const size_t index = random() % tables.size();
        const SourceName to{random() % 2 == 0 ? "a" : "b",
                            fmt::format("{}{}", index == 4 ? 'u' : 't', random() % 4)};
        if (std::ranges::count(tables, to, &ExcludedTables::ListedTable::name) > 0) continue;
        if (!has_ids) excluded.rename(tables[index].name, to);
        tables[index].name = to;
      }
      if (has_ids) excluded.follow_ids("server", tables);
      ASSERT_TRUE(excluded.origin(tables[0].name) && excluded.origin(tables[1].name));
      ASSERT_FALSE(excluded.origin(tables[4].name));
      state.excluded = excluded.record();
      ASSERT_TRUE(database::State::parse_json(state.to_json()).value() == state);
    }
  }
}

TEST(ExcludedTables, OnlyAShadowReplacesAMirroredTable) {
  const model::Pipeline pipeline{.name = "p", .exclude = {"work.*", "tmp_*", "_*"}};
  const auto replaces = [&](const std::string& shadow, const std::string& table) {
    ExcludedTables excluded(pipeline, {}, {});
    excluded.add_mirrored({"a", table});
    excluded.rename({"work", shadow}, {"a", table});
    return !excluded.origin({"a", table});
  };
  for (const char* name :
       {"t", "_t_gho", "__t_new", "lhmn_t", "t2", "tNew", "t__dbt_tmp", "pgosc_st_t_08a3f1",
        "pgosc_st_t_bcfade", "tmp_123", "tmp_bcfade", "tmp_bcfade_t", "_t_tmp_bcfade"})
    EXPECT_TRUE(replaces(name, "t")) << name;
  for (const char* name : {"secrets", "tokens", "secret", "t_2fa", "b2b_t", "backup", "t_decade", "t_st",
                           "t_ne", "t_next_decade", "t_old_facade", "_facade", "_t_decade", "tmp_t_facade",
                           "pgosc_st_tab", "pgosc_st_t_2fa"})
    EXPECT_FALSE(replaces(name, "t")) << name;
  EXPECT_TRUE(replaces("_" + std::string(59, 'x') + "_gho", std::string(64, 'x')));
  EXPECT_FALSE(replaces(std::string(55, 'x') + "_secrets", std::string(55, 'x')));
  EXPECT_TRUE(replaces(std::string(63, 'x'), std::string(63, 'x')));
  for (size_t length = 55; length <= 62; ++length) {
    const std::string table(length, 'x');
    for (const char* contents : {"_passwords", "_vault", "_newsletter"})
      EXPECT_FALSE(replaces((table + contents).substr(0, 63), table)) << length << contents;
  }
  for (size_t length = 45; length <= 57; ++length) {
    const std::string table = std::string(length, 'x') + "_name";
    for (const std::string& name : {"tmp_" + table + "_new", "_" + table + "_shadow",
                                    "pgosc_st_" + table + "_abc123", "_" + table.substr(0, 58) + "_new"})
      EXPECT_TRUE(replaces(name.substr(0, 63), table)) << name;
  }
}

TEST(ExcludedTables, TheLongShadowOfAKnownToolMayBeExcludedByName) {
  const std::string table(60, 'x');
  for (const std::string& shadow :
       {"lhmn_" + table.substr(0, 59), "_" + table.substr(0, 59) + "_gho", "_" + table.substr(0, 59) + "_new",
        "_" + table + "_ne", "__" + table + "_n", "____" + table, "__" + table.substr(0, 58) + "_new",
        table.substr(0, 54) + "__dbt_tmp"}) {
    const model::Pipeline pipeline{.name = "p", .exclude = {shadow}};
    ExcludedTables excluded(pipeline, {}, {});
    excluded.add_mirrored({"a", table});
    excluded.rename({"a", shadow}, {"a", table});
    EXPECT_FALSE(excluded.origin({"a", table})) << shadow;
  }
}

// Returns whether a table that takes these names in turn is withheld at the end. Only `users` is mirrored.
bool ends_withheld(bool has_ids, const std::vector<std::string>& names) {
  const model::Pipeline pipeline{.name = "p",
                                 .exclude = {"users_secrets", "tmp_*", "_*", "audit_*", "*_pii"}};
  ExcludedTables::Record record;
  bool withheld = false;
  for (size_t i = 0; i < names.size(); ++i) {
    ExcludedTables excluded(pipeline, {}, record);
    excluded.add_mirrored({"a", "users"});
    if (has_ids) excluded.follow_ids("server", {{{"a", names[i]}, "1"}});
    if (!has_ids && i > 0) excluded.rename({"a", names[i - 1]}, {"a", names[i]});
    withheld = excluded.origin({"a", names[i]}).has_value();
    record = excluded.record();
  }
  return withheld;
}

TEST(ExcludedTables, AShadowNamesNoOtherContents) {
  for (const bool has_ids : {false, true}) {
    for (const char* name : {"tmp_123", "tmp_a8f3", "tmp_users_v2", "_users_20240101_del"})
      EXPECT_FALSE(ends_withheld(has_ids, {name, "users"})) << name;
    for (const char* name : {"users_secrets", "users_pii", "audit_users", "_users_secrets_gho", "tmp_keys"})
      EXPECT_TRUE(ends_withheld(has_ids, {name, "users"})) << name;
    EXPECT_FALSE(ends_withheld(has_ids, {"tmp_orders", "orders"}));
    EXPECT_TRUE(ends_withheld(has_ids, {"tmp_123", "orders"}));
    EXPECT_TRUE(ends_withheld(has_ids, {"audit_2024", "audit"}));
    EXPECT_TRUE(ends_withheld(has_ids, {"tmp_1", "users_secrets", "users"}));
  }
}

TEST(ExcludedTables, NoRenamesTurnAnExcludedTableIntoAShadow) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::string> names{"users_secrets", "tmp_1", "_users_gho", "tmp_x", "x", "users", "x_pii"};
    std::shuffle(names.begin() + 1, names.end(), random);
    names.resize(2 + random() % 6);
    ASSERT_TRUE(ends_withheld(seed % 2 == 0, names)) << seed;
  }
}

TEST(ExcludedTables, IgnoresTheIdsOfAnotherServer) {
  const model::Pipeline pipeline{.name = "p", .exclude = {"secrets"}};
  ExcludedTables excluded(pipeline, {{"a.t", "t"}}, {});
  excluded.follow_ids("old", {{{"a", "secrets"}, "1"}, {{"a", "t"}, "2"}});
  excluded.follow_ids("new", {{{"a", "renamed"}, "2"}, {{"a", "t"}, "1"}});
  EXPECT_FALSE(excluded.origin({"a", "t"}));
  EXPECT_TRUE(excluded.origin({"a", "renamed"}));
}

TEST(ExcludedTables, SuspectsNewTablesAfterACheckpointWithoutIds) {
  const model::Pipeline pipeline{.name = "p", .from = "postgres://u@localhost/d", .exclude = {"a.secrets"}};
  const database::State state{.source = "s", .tables = {{.name = {"a", "t"}, .target = "t"}}};
  for (const bool renamed : {false, true}) {
    ExcludedTables excluded =
        database::load_excluded(pipeline, {.tables = {{"a.t", "t"}}, .state = state.to_json()}).value();
    excluded.follow_ids("server",
                        {{{"a", "t"}, "1"}, {{"b", "new"}, "2"}, {{"a", renamed ? "x" : "secrets"}, "3"}});
    EXPECT_FALSE(excluded.origin({"a", "t"}));
    EXPECT_EQ(excluded.origin({"b", "new"}).has_value(), renamed);
  }
}

}  // namespace
}  // namespace strom::ingest

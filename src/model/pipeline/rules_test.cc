// The syntax, limits and matching of a pipeline's rules, and what readers are told about its tables.
#include <random>

#include <gtest/gtest.h>

#include "model/pipeline_rules.h"
#include "model/pipeline_status.h"

namespace strom::model {
namespace {

Pipeline pipeline_with(Properties settings, std::string from = "postgres://h/d") {
  return {.name = "p", .from = std::move(from), .database = "d", .settings = std::move(settings)};
}

TEST(PipelineRules, APipelineWithoutSettingsRepairsNothing) {
  const PipelineRules rules = PipelineRules::of(pipeline_with({}));
  EXPECT_FALSE(rules.auto_repair);
  EXPECT_EQ(rules.on_truncate, OnTruncate::kStop);
  EXPECT_FALSE(rules.verify_every);
}

TEST(PipelineRules, TheLastMatchingRuleApplies) {
  const Properties settings{{"key", "*=id\ns.t=a, b"},
                            {"column-type", "*.fee_*=DOUBLE\nt.fee_net=DECIMAL(38,15)"},
                            {"exclude-columns", "users.ssn"}};
  const PipelineRules rules = PipelineRules::of(pipeline_with(settings));
  EXPECT_EQ(rules.key({"s", "t"}), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(rules.key({"other", "t"}), std::vector<std::string>{"id"});
  EXPECT_TRUE(rules.column_type({"s", "t"}, "fee_net") == DataType::decimal(38, 15));
  EXPECT_TRUE(rules.column_type({"s", "u"}, "fee_net") == DataType::float64());
  EXPECT_FALSE(rules.excludes({"s", "users"}, "SSN"));
  EXPECT_TRUE(PipelineRules::of(pipeline_with(settings, "mysql://h/d")).excludes({"s", "users"}, "SSN"));
}

TEST(PipelineRules, AQuotedNameMatchesExactlyItself) {
  constexpr std::string_view kAlphabet = "ab.,=\" '\\:";
  for (unsigned seed = 0; seed < 2000; ++seed) {
    std::mt19937 random(seed);
    std::array<std::string, 3> names;
    for (std::string& name : names) {
      for (size_t left = 1 + random() % 4; left > 0; --left) name += kAlphabet[random() % kAlphabet.size()];
    }
    const auto& [schema, table, column] = names;
    const std::string pattern = (seed % 2 == 0 ? quote_in_rule(schema) + "." : "") + quote_in_rule(table);
    const auto rules =
        PipelineRules::parse(pipeline_with({{"exclude-columns", pattern + "." + quote_in_rule(column)},
                                            {"key", pattern + "=id," + quote_in_rule(column)}}));
    ASSERT_TRUE(rules.ok()) << seed << ": " << rules.error().message;
    ASSERT_TRUE(rules->excludes({schema, table}, column)) << seed;
    ASSERT_FALSE(rules->excludes({schema, table}, column + "x")) << seed;
    ASSERT_FALSE(rules->excludes({schema, table + "x"}, column)) << seed;
    ASSERT_EQ(rules->key({schema, table}), (std::vector<std::string>{"id", column})) << seed;
  }
}

TEST(PipelineRules, AnInvalidValueIsRefusedWithItsFlag) {
  const std::map<std::string, std::vector<std::string>> invalid{
      {"repair", {"on"}},
      {"on-truncate", {"ignore"}},
      {"repair-load", {"0", "1.1", "nan", "20%", ""}},
      {"verify-every", {"0s", "7", "366d", "weekly"}},
      {"key", {"t", "t=", "=a", "t=a,,b", "t=a,a", "t=a=b"}},
      {"append-only", {"", "a,b", "t=1", "\"t", "\xff", "a\tb", std::string(kMaxPipelineRuleBytes + 1, 't')}},
      {"exclude-columns", {"ssn", "t.", ".c", "d.s.t.c", "t.a,t.b", "t.\"a\"b\""}},
      {"column-type", {"t.c", "t=INT", "t.c=MONEY", "t.c=DECIMAL(39,0)", "t.c=INT NOT NULL"}}};
  for (const auto& [flag, values] : invalid) {
    for (const std::string& value : values) {
      const Status valid = pipeline_with({{flag, value}}).validate();
      EXPECT_TRUE(!valid.ok() && valid.error().message.contains("--" + flag)) << flag << " " << value;
    }
  }
  std::string many = "t";
  for (size_t i = 1; i < kMaxPipelineRules; ++i) many += "\nt";
  EXPECT_TRUE(pipeline_with({{"append-only", many}}).validate().ok());
  EXPECT_FALSE(pipeline_with({{"append-only", many + "\nt"}}).validate().ok());
}

TEST(PipelineRules, AJobWithRulesHasAFormatThatOlderWorkersRefuse) {
  const IngestJob job{pipeline_with({{"exclude-columns", "t.c"}})};
  EXPECT_TRUE(job.to_json().contains(R"("format":2)"));
  EXPECT_TRUE(IngestJob::parse_json(job.to_json()).value() == job);
  EXPECT_TRUE(IngestJob{pipeline_with({})}.to_json().contains(R"("format":1)"));
}

TEST(PipelineStatus, ReadersAndHealthLearnOfDoubtsButNotOfTheirDetails) {
  using enum IngestTableState;
  struct Case {
    IngestTableReport table;
    std::string warning;
    std::string urgent_issue;
  };
  const std::vector<Case> cases{
      {{.state = kStreaming, .pass = {{"comparing"}}}, "", ""},
      {{.state = kStreaming, .last_pass = {{.repaired = true, .extra = 1}}}, "", ""},
      {{.state = kStreaming, .last_pass = {{.kept = 1}}}, "", ""},
      {{.state = kStreaming, .last_pass = {{.extra = 1}}}, "1 extra", "ingest_table_differs"},
      {{.state = kStreaming, .unverified = "secret"}, "is unverified", ""},
      {{.state = kStreaming, .source_gone = true}, "was dropped", ""},
      {{.state = kCopying}, "is incomplete", ""},
      {{.state = kStopped, .error = "secret"}, "has stopped", "ingest_table_stopped"}};
  for (const Case& one : cases) {
    const PipelineStatus status{pipeline_with({}), {.tables = {one.table}}, true};
    std::string shown = status.reader_warning(one.table);
    EXPECT_TRUE(one.warning.empty() ? shown.empty() : shown.contains(one.warning)) << shown;
    std::string urgent;
    for (const PipelineIssue& issue : status.issues()) {
      shown += issue.message;
      if (issue.urgent) urgent += issue.code;
    }
    EXPECT_EQ(urgent, one.urgent_issue);
    EXPECT_FALSE(shown.contains("secret"));
    EXPECT_TRUE(PipelineStatus::parse_json(status.to_json()).value() == status);
  }
}

}  // namespace
}  // namespace strom::model

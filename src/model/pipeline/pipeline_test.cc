// Source URLs, the refusal of passwords, and the stored form of pipelines.
#include "model/pipeline.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::model {
namespace {

TEST(SourceUrl, HasItsPartsWithoutEscapes) {
  const SourceUrl url = SourceUrl::parse("postgresql://me%40work@[::1]/my%20shop?sslmode=require").value();
  EXPECT_EQ(url.kind, PipelineSource::kPostgres);
  EXPECT_EQ(url.user, "me@work");
  EXPECT_EQ(url.hosts.at(0).name, "::1");
  EXPECT_EQ(url.hosts.at(0).port, 5432);
  EXPECT_EQ(url.database, "my shop");
  EXPECT_EQ(url.parameters, (Properties{{"sslmode", "require"}}));
  EXPECT_EQ(SourceUrl::parse("kafka://a,b:7").value().hosts.at(1).port, 7);
  for (const char* bad :
       {"shop", "http://h", "mysql://", "mysql://h:0", "mysql://h:65536", "mysql://a,b/d", "mysql://h/%",
        "mysql://h/%00", "mysql://h/%ff", "mysql://h/d?x", "kafka://h/topic"})
    EXPECT_EQ(SourceUrl::parse(bad).code(), ErrorCode::kInvalidConfig) << bad;
}

TEST(SourceUrl, AnyPasswordIsRefusedWithoutBeingQuoted) {
  constexpr std::string_view kAlphabet = "@:/?&=%#[], 12ab";
  for (unsigned seed = 0; seed < 1000; ++seed) {
    std::mt19937 random(seed);
    std::string password = "c4nary";
    for (size_t left = random() % 8; left > 0; --left)
      password.insert(random() % 2 == 0 ? 0 : password.size(), 1, kAlphabet[random() % kAlphabet.size()]);
    for (const std::string& text : {"postgres://u:" + password + "@h/d", "u:" + password + "@h/d",
                                    "mysql://u@h/d?Pass%77ord=" + password, "mysql://h/d;pwd=" + password,
                                    "host=h password=" + password}) {
      const auto url = SourceUrl::parse(text);
      ASSERT_FALSE(url.ok()) << text;
      ASSERT_FALSE(url.error().message.contains("c4nary")) << text;
    }
  }
}

TEST(Pipeline, TheStoredFormStaysReadable) {
  const Pipeline read =
      Pipeline::parse_json(
          R"({"format":1,"name":"My-Shop","id":"00ff","resync_all":3,"resync_tables":{"t":5},"later":[]})")
          .value();
  EXPECT_EQ(read.slot_name(), "strom_my_shop_00ff");
  EXPECT_EQ(read.resync_revision("t"), 5);
  EXPECT_EQ(read.resync_revision("other"), 3);
  const IngestJob job{read,
                      {.version = 2,
                       .tables = {{"s.t", "t"}},
                       .topic_offsets = {{TableId(7), {Offset(INT64_MAX)}}},
                       .state = "{\"a\":\n1}"}};
  EXPECT_TRUE(IngestJob::parse_json(job.to_json()).value() == job);
  for (const char* bad :
       {R"({"format":2})", R"({"name":1})", R"({"buckets":4294967297})", R"({"include":[null]})", "[]"})
    EXPECT_EQ(Pipeline::parse_json(bad).code(), ErrorCode::kInvalidConfig) << bad;
}

}  // namespace
}  // namespace strom::model

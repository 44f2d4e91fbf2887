// The definitions of mirrors, their marks, and their documents.
#include "model/mirror.h"

#include <gtest/gtest.h>

#include "model/mirror_report.h"
#include "model/pipeline_defaults.h"

namespace strom::model {
namespace {

Pipeline new_mirror(std::string from, Properties settings = {}) {
  Pipeline pipeline{.name = "m", .from = std::move(from), .include = {"a"}, .settings = std::move(settings)};
  if (!pipeline.from.starts_with("fluss")) pipeline.settings.set(pipeline_setting::kMode, kMirrorMode);
  set_pipeline_defaults(pipeline, std::nullopt);
  return pipeline;
}

TEST(MirrorDefinition, OnlyAMirrorOfThisClusterGetsADatabase) {
  for (const char* from : {"kafka://h", "fluss://u@h,i", ""}) {
    const Pipeline pipeline = new_mirror(from);
    EXPECT_TRUE(pipeline.validate().ok()) << from;
    EXPECT_TRUE(pipeline.mirrors());
    EXPECT_EQ(pipeline.reads_topics(), from[0] == 'k');
    EXPECT_EQ(pipeline.database, from[0] == 0 ? "m" : "");
    EXPECT_EQ(pipeline.target_path("shop.t").to_string(), "shop.t");
  }
}

TEST(MirrorDefinition, ASettingThatDoesNotFitIsNamed) {
  const auto refuses = [](const char* from, const char* key, const char* value) {
    const Status valid = new_mirror(from, {{key, value}}).validate();
    return !valid.ok() && valid.error().message.contains(std::string("--") + key);
  };
  EXPECT_TRUE(refuses("kafka://h", "format", "json"));
  EXPECT_TRUE(refuses("kafka://h", "without-history", "true"));
  EXPECT_TRUE(refuses("kafka://h", "registry", "builtin"));
  EXPECT_TRUE(refuses("fluss://h", "groups", ".*"));
  EXPECT_TRUE(refuses("fluss://h", "registry", "http://r"));
  EXPECT_TRUE(refuses("fluss://h", "repair", "auto"));
  EXPECT_TRUE(refuses("fluss://h", "mode", "upsert"));
  EXPECT_FALSE(new_mirror("postgres://h/d").validate().ok());
  EXPECT_TRUE(new_mirror("kafka://h", {{"groups", ".*"}, {"registry", "http://r"}}).validate().ok());
}

TEST(MirrorMark, ASealShutsOutItsOwnPipeline) {
  const MirrorMark mark = MirrorMark::parse("move/00000000000000ff").value();
  const MirrorMark sealed = MirrorMark::parse("move/00000000000000ff/sealed").value();
  EXPECT_EQ(mark.writer(), 255U);
  EXPECT_NE(sealed.writer(), mark.writer());
  EXPECT_TRUE(MirrorMark::parse(sealed.to_string()).value() == sealed);
  for (const char* bad : {"", "move", "move/ff", "/00000000000000ff", "move/00000000000000ff/x"})
    EXPECT_FALSE(MirrorMark::parse(bad).ok()) << bad;
}

TEST(MirrorDocuments, AreWrittenOnlyForMirrors) {
  PipelineReport report{.tables = {{"t", "kafka.t"}}};
  EXPECT_FALSE(report.to_json().contains("mirror"));
  const Promotion promotion{
      .table_id = TableId(4), .final_offsets = {{"10", 1}, {"2", 3}}, .late = {{"2", 3, 5}}};
  report.tables[0].mirror.set({.lag_records = 0, .final_offsets = ShardOffsets(), .promotion = promotion});
  EXPECT_TRUE(PipelineReport::parse_json(report.to_json()).value() == report);
}

}  // namespace
}  // namespace strom::model

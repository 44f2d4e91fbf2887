// What operators and readers learn from the status of a mirror.
#include "model/mirror_status.h"

#include <gtest/gtest.h>

namespace strom::model {
namespace {

IngestTableReport mirrored_target(const std::string& topic, MirrorProgress progress) {
  IngestTableReport target{.source = topic, .table = "kafka." + topic, .state = IngestTableState::kStreaming};
  target.mirror.set(std::move(progress));
  return target;
}

PipelineStatus status_of_mirror(std::vector<IngestTableReport> targets) {
  PipelineStatus status{.pipeline = {.name = "move", .from = "kafka://localhost"}, .reported = true};
  status.pipeline.settings.set(pipeline_setting::kMode, kMirrorMode);
  status.report.tables = std::move(targets);
  return status;
}

TEST(MirrorStatus, LateRecordsStayUrgentWhileThePipelineIsPaused) {
  PipelineStatus status =
      status_of_mirror({mirrored_target("a", {.ready = true}),
                        mirrored_target("b", {.promotion = Promotion{.late = {{"2", 17, 20}}}})});
  status.pipeline.paused = true;
  const PipelineIssue issue = status.issues().at(0);
  EXPECT_EQ(issue.code, "ingest_late_records");
  EXPECT_TRUE(issue.urgent);
  EXPECT_TRUE(issue.message.contains("topic b") && issue.message.contains("partition 2 offsets 17-19"));
  const MirrorTotals totals = MirrorTotals::of(status);
  EXPECT_EQ(std::vector({totals.targets, totals.ready, totals.promoted, totals.late_records}),
            std::vector<int64_t>({2, 1, 1, 3}));
}

TEST(MirrorStatus, OnlyReadersOfALaggingTargetAreWarned) {
  PipelineStatus status = status_of_mirror({mirrored_target("a", {.lag = Millis(0)}),
                                            mirrored_target("b", {.lag = Millis(90'000)}),
                                            mirrored_target("c", {.promotion = Promotion()})});
  const std::vector<IngestTableReport>& targets = status.report.tables;
  status.lagging = true;
  EXPECT_EQ(status.reader_warning(targets[0]), "");
  EXPECT_TRUE(status.reader_warning(targets[1]).starts_with("table kafka.b may be stale: it is 90 s behind"));
  status.report.error = "unreachable";
  status.report.lag = Millis(5000);
  EXPECT_EQ(lag_of(status, targets[0]), Millis(5000));
  EXPECT_NE(status.reader_warning(targets[0]), "");
  EXPECT_EQ(status.reader_warning(targets[2]), "");
}

}  // namespace
}  // namespace strom::model

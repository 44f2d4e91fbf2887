#include "tests/fuzz/pipelines.h"

#include "ingest/table_mirror/state.h"
#include "model/mirror.h"
#include "model/pipeline_rules.h"
#include "model/pipeline_status.h"
#include "model/promotion_request.h"

namespace strom::fuzz {

namespace {

template <class Document>
Result<Document> read_pipeline_document(std::string_view text) {
  auto read = Document::parse_json(text);
  if (read.ok())
    STROM_CHECK(Document::parse_json(read->to_json()).value() == *read,
                "a document changes when it is written");
  return read;
}

}  // namespace

void pipeline_documents(ByteView input) {
  const std::string_view text = as_text(input);
  if (const auto url = model::SourceUrl::parse(text); url.ok())
    STROM_CHECK(!url->user.contains(':') && !url->parameters.contains("password"), "a URL has a password");
  for (const std::string_view flag : model::pipeline_setting::kTableRules) {
    if (const auto rule = model::TableRule::parse(flag, text); rule.ok()) {
      STROM_CHECK(!rule->table.empty() && !rule->text.contains('\n'), "a rule cannot be stored");
      (void)rule->matches({"public", "users"}, "ssn");
    }
  }
  if (const auto mark = model::MirrorMark::parse(text); mark.ok())
    STROM_CHECK(mark->writer() != 0 && model::MirrorMark::parse(mark->to_string()).value() == *mark,
                "a mark changes when it is written");
  (void)read_pipeline_document<model::MirrorOrders>(text);
  (void)read_pipeline_document<model::PromotionRequest>(text);
  (void)read_pipeline_document<model::PromotionResult>(text);
  if (const auto tables = ingest::table_mirror::parse_states(text); tables.ok()) {
    STROM_CHECK(
        ingest::table_mirror::parse_states(ingest::table_mirror::states_to_json(*tables)).value() == *tables,
        "the state of mirrored tables changes when it is written");
  }
  (void)read_pipeline_document<model::VerifyRequests>(text);
  (void)read_pipeline_document<model::IngestJobResult>(text);
  if (const auto job = read_pipeline_document<model::IngestJob>(text); job.ok())
    (void)job->pipeline.validate();
  if (const auto status = read_pipeline_document<model::PipelineStatus>(text); status.ok()) {
    (void)status->state();
    (void)status->issues();
  }
}

std::vector<Buffer> pipeline_document_seeds() {
  const model::Pipeline pipeline{.name = "shop",
                                 .from = "kafka://u@a:1,[::1]",
                                 .database = "shop",
                                 .include = {"t.*"},
                                 .settings = {{"mode", "upsert"}, {"kafka.client.id", "c"}},
                                 .resync_tables = {{"t", 2}}};
  const model::PipelineCheckpoint checkpoint{.tables = {{"s", "t"}},
                                             .topic_offsets = {{model::TableId(1), {model::Offset(2)}}}};
  const model::PipelineReport report{
      .tables = {{"s", "t", model::IngestTableState::kStopped},
                 {.unverified = "DDL", .pass = {{"counting"}}, .last_pass = {{.extra = 1}}}},
      .lag = Millis(1),
      .warnings = {{"code", "message"}}};
  const model::Promotion promotion{.final_offsets = {{"0", 1}}, .late = {{"0", 1, 2}}};
  const ingest::table_mirror::TableState mirrored{
      .target = "c.t", .gaps = {{"0", 1, 2}}, .partitions = {{"p", {1, "positions", {{.next = 3}}}}}};
  return {seed({}, ingest::table_mirror::states_to_json({{"d.t", mirrored}})),
          seed({}, "move/00000000000000ff/sealed"),
          seed({}, model::MirrorOrders{1, {{"d.s", 1}}, {{"d.t", promotion}}}.to_json()),
          seed({}, model::PromotionResult{"id", true, {{"t", "d.t", "promoted", "", promotion}}}.to_json()),
          seed({}, "postgres://u%40x@h:5432/d?sslmode=require&a=b"),
          seed({}, pipeline.from),
          seed({}, R"(p*."a.""b".c=DECIMAL(38,15))"),
          seed({}, "t=a,b"),
          seed({}, model::IngestJob{pipeline, checkpoint}.to_json()),
          seed({}, model::PipelineStatus{pipeline, report}.to_json()),
          seed({}, model::IngestJobResult{"error", checkpoint.tables, report.warnings}.to_json())};
}

}  // namespace strom::fuzz

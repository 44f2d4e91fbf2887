#include "statement_runner.h"

#include <chrono>

#include <arrow/record_batch.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/display_text.h"
#include "statement_progress.h"

namespace strom::app {

namespace {

// The plan is text with line breaks, which a table cell would lose.
class PlanSink final : public BatchSink {
 public:
  Status write(const arrow::RecordBatch& batch) override {
    for (int64_t row = 0; row < batch.num_rows(); ++row) {
      const format::Value plan = columnar::value_at(*batch.columns().back(), row);
      if (const auto* text = plan.get_if<std::string>()) text_ += *text + '\n';
    }
    return {};
  }
  Status finish() override {
    return write_out(stdout, ::isatty(STDOUT_FILENO) == 1 ? printable(text_, "\n\t") : text_);
  }

 private:
  std::string text_;
};

Result<std::unique_ptr<BatchSink>> open_result_sink(const sql::SqlResult& result,
                                                    const DisplaySettings& display) {
  if (display.output == RowOutput::kTable) {
    if (result.kind == sql::SqlResult::Kind::kPlan)
      return std::unique_ptr<BatchSink>(std::make_unique<PlanSink>());
    if (display.layout == DisplaySettings::Layout::kBox) return open_box_sink(result, display.box);
    if (display.layout == DisplaySettings::Layout::kLine) return open_line_sink(result);
  }
  return open_batch_sink(display.output, result.schema, result.types);
}

// The reader of a pipe may print to the same terminal, so only a file is certain to leave it alone.
bool output_is_file() {
  struct stat facts{};
  return ::fstat(STDOUT_FILENO, &facts) == 0 && S_ISREG(facts.st_mode);
}

}  // namespace

bool is_binary_output(RowOutput output) {
  return output == RowOutput::kArrow || output == RowOutput::kArrowStream || output == RowOutput::kParquet;
}

Status run_statement(sql::SqlEngine& engine, const std::string& statement, const DisplaySettings& display,
                     bool print) {
  const auto begin = std::chrono::steady_clock::now();
  const bool boxed = display.output == RowOutput::kTable && display.layout == DisplaySettings::Layout::kBox;
  sql::SqlResult result;  // It is destroyed after the thread that asks for its progress has stopped.
  StatementProgress progress(engine);
  result = STROM_TRY(engine.execute(statement));
  std::unique_ptr<BatchSink> sink;
  if (print && result.kind != sql::SqlResult::Kind::kNothing) {
    if (!boxed && !output_is_file()) progress.stop();
    sink = STROM_TRY(open_result_sink(result, display));
  }
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    if (sink != nullptr) STROM_TRY(sink->write(*batch));
  }
  progress.stop();
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  if (sink != nullptr) STROM_TRY(sink->finish());
  if (display.timer) fmt::print(stderr, "Time: {:.3f} s\n", took.count());
  return {};
}

}  // namespace strom::app

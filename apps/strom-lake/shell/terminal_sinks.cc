#include "terminal_sinks.h"

#include <deque>

#include <arrow/array.h>
#include <arrow/record_batch.h>
#include <arrow/type.h>
#include <arrow/type_traits.h>
#include <unistd.h>

#include "base/display_text.h"
#include "result_box.h"
#include "strom-lake/printed_values.h"
#include "terminal_text.h"
#include "text/value_text.h"

namespace strom::app {

namespace {

constexpr size_t kMaxLabelWidth = 64;

std::optional<std::string> shown_value(const arrow::RecordBatch& batch, int column, int64_t row) {
  const format::Value value = printed_value(*batch.column(column), row);
  if (value.is_null()) return std::nullopt;
  return text::value_text(value, printed_type(*batch.column(column)->type()));
}

class BoxSink final : public BatchSink {
 public:
  BoxSink(const sql::SqlResult& result, const BoxLimits& limits)
      : width_(std::max(limits.max_width > 0 ? limits.max_width : terminal_size(STDOUT_FILENO).columns,
                        kMinBoxWidth)),
        tail_limit_(static_cast<int64_t>(limits.max_rows / 2)) {
    box_.head_rows = (limits.max_rows + 1) / 2;
    for (const auto& field : result.schema->fields()) {
      const std::string& type = result.types[box_.columns.size()];
      const arrow::Type::type id = field->type()->id();
      box_.columns.push_back({.name = field->name(),
                              .type = type == "TIMESTAMP WITH TIME ZONE" ? "TIMESTAMPTZ" : type,
                              .numeric = arrow::is_numeric(id) || arrow::is_decimal(id)});
    }
  }

  Status write(const arrow::RecordBatch& batch) override {
    const int64_t head =
        std::clamp<int64_t>(static_cast<int64_t>(box_.head_rows) - box_.total_rows, 0, batch.num_rows());
    box_.total_rows += batch.num_rows();
    if (head > 0) add_cells(*batch.Slice(0, head));
    if (head == batch.num_rows()) return {};
    tail_.push_back(batch.Slice(head));
    tail_rows_ += batch.num_rows() - head;
    while (tail_rows_ > tail_limit_) {
      const int64_t dropped = std::min(tail_rows_ - tail_limit_, tail_.front()->num_rows());
      tail_rows_ -= dropped;
      tail_.front() = tail_.front()->Slice(dropped);
      if (tail_.front()->num_rows() == 0) tail_.pop_front();
    }
    return {};
  }

  Status finish() override {
    for (const columnar::Batch& batch : tail_) add_cells(*batch);
    const char* no_color = std::getenv("NO_COLOR");
    const bool colors = is_capable_terminal(STDOUT_FILENO) && (no_color == nullptr || *no_color == '\0');
    return write_out(stdout, draw_box(box_, width_, colors));
  }

 private:
  void add_cells(const arrow::RecordBatch& batch) {
    for (int column = 0; column < batch.num_columns(); ++column) {
      for (int64_t row = 0; row < batch.num_rows(); ++row) {
        std::optional<std::string> cell = shown_value(batch, column, row);
        if (cell) cell = fit_text(*cell, width_);
        box_.columns[static_cast<size_t>(column)].cells.push_back(std::move(cell));
      }
    }
  }

  const size_t width_;
  const int64_t tail_limit_;
  ResultBox box_;
  std::deque<columnar::Batch> tail_;
  int64_t tail_rows_ = 0;
};

class LineSink final : public BatchSink {
 public:
  explicit LineSink(const arrow::Schema& schema) {
    size_t width = 0;
    for (const auto& field : schema.fields()) {
      labels_.push_back(fit_text(field->name(), kMaxLabelWidth));
      width = std::max(width, display_width(labels_.back()));
    }
    for (std::string& label : labels_) label.insert(0, width - display_width(label), ' ');
  }

  Status write(const arrow::RecordBatch& batch) override {
    for (int64_t row = 0; row < batch.num_rows(); ++row) {
      std::string lines = std::exchange(first_, false) ? "" : "\n";
      int column = 0;
      for (const std::string& label : labels_) {
        const std::string value = shown_value(batch, column++, row).value_or("NULL");
        lines += fmt::format("{} = {}\n", label, printable(value, "\n\t"));
      }
      STROM_TRY(write_out(stdout, lines));
    }
    return {};
  }
  Status finish() override { return {}; }

 private:
  std::vector<std::string> labels_;
  bool first_ = true;
};

}  // namespace

std::unique_ptr<BatchSink> open_box_sink(const sql::SqlResult& result, const BoxLimits& limits) {
  return std::make_unique<BoxSink>(result, limits);
}

std::unique_ptr<BatchSink> open_line_sink(const sql::SqlResult& result) {
  return std::make_unique<LineSink>(*result.schema);
}

}  // namespace strom::app

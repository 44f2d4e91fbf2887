#include "cli/data/topic_view.h"

#include <unistd.h>

#include "base/display_text.h"
#include "text/json_value.h"

namespace strom::app {

namespace {

// Returns valid JSON on one line, without the control characters that JSON allows in strings.
std::string json_line(std::string_view json) {
  if (json.starts_with("\xEF\xBB\xBF")) json.remove_prefix(3);
  std::string line;
  for (const char c : json) {
    if (c == '\x7f') {
      line += "\\u007f";
    } else if (c != '\n' && c != '\r' && c != '\t') {
      line += c;
    }
  }
  return printable(line);
}

bool compares_bytes(const format::Predicate& condition) {
  if (const auto* test = std::get_if<format::Comparison>(&condition.node))
    return test->type.root == model::TypeRoot::kBytes && !test->literals.empty();
  const auto* all = std::get_if<format::AllOf>(&condition.node);
  return std::ranges::any_of(all != nullptr ? all->parts : std::get<format::AnyOf>(condition.node).parts,
                             compares_bytes);
}

}  // namespace

// In JSON output, a value that is JSON is nested instead of quoted.
class TopicView::Sink final : public RowSink {
 public:
  Sink(TopicView& view, std::vector<model::Column> columns) : view_(view), columns_(std::move(columns)) {
    for (model::Column& column : columns_) {
      if (column.name == "key" || column.name == "value" || column.name == "headers")
        column.type = model::DataType::string();
    }
    if (view.output_ != RowOutput::kJson) plain_ = app::open_sink(view.output_, columns_);
  }

  Status write(std::vector<format::RowValue> rows) override {
    std::string lines;
    for (format::RowValue& row : rows) {
      std::string members;
      for (size_t i = 0; i < columns_.size(); ++i) {
        const bool is_json = convert(columns_[i].name, row.fields[i]);
        if (plain_ != nullptr) continue;
        members += fmt::format("{}\"{}\":{}", i == 0 ? "" : ",", columns_[i].name,
                               json_line(is_json ? row.fields[i].get<std::string>()
                                                 : text::json_text(row.fields[i], columns_[i].type)));
      }
      if (plain_ == nullptr) lines += "{" + members + "}\n";
    }
    return plain_ != nullptr ? plain_->write(std::move(rows)) : write_out(stdout, lines);
  }

  Status finish() override { return plain_ != nullptr ? plain_->finish() : Status(); }

 private:
  // Returns whether the cell has become JSON text. A binary key may start like a framing, as a number does,
  // so only a value's problem is counted.
  bool convert(const std::string& column, format::Value& cell) {
    std::optional<text::PartText> part;
    if (column == "headers") part = text::PartText{.text = text::headers_text(cell), .is_json = true};
    if (column == "key" || column == "value") part = text::part_text(cell, view_.decode_);
    if (!part) return false;
    if (column == "value") view_.undecoded_.note(part->problem);
    const bool escapes = view_.output_ == RowOutput::kTable || (plain_ != nullptr && on_terminal_);
    cell = !escapes ? std::move(part->text) : part->is_json ? json_line(part->text) : printable(part->text);
    return part->is_json;
  }

  TopicView& view_;
  std::vector<model::Column> columns_;
  std::unique_ptr<RowSink> plain_;
  const bool on_terminal_ = ::isatty(STDOUT_FILENO) == 1;
};

Result<std::unique_ptr<TopicView>> TopicView::open(const ScanArguments& arguments,
                                                   const model::TableInfo& table, text::DecodeFramed decode) {
  const RowOutput output = arguments.print.output;
  if (arguments.decode && !table.is_topic())
    return make_error(ErrorCode::kInvalidConfig, "--decode needs a Kafka topic, but {} is a table",
                      table.path);
  if (arguments.decode && output == RowOutput::kParquet)
    return make_error(ErrorCode::kInvalidConfig, "--decode cannot write Parquet; choose another --output");
  if (!table.is_topic() || arguments.raw) return std::unique_ptr<TopicView>();
  auto view = std::make_unique<TopicView>();
  view->output_ = output;
  view->decode_ = std::move(decode);
  view->decodes_ = arguments.decode ||
                   (output == RowOutput::kTable && !arguments.output_given && ::isatty(STDOUT_FILENO) == 1);
  // A condition that is valid for bytes keeps its meaning for scripts.
  if (const auto on_bytes = scan_filter(arguments, table); !view->decodes_ && on_bytes.ok()) {
    if (*on_bytes && compares_bytes(**on_bytes))
      fmt::print(stderr,
                 "note: --where has read its keys and values as hexadecimal; add --decode for text\n");
    return std::unique_ptr<TopicView>();
  }
  if (!arguments.where) return view;
  auto filter = text::RecordFilter::parse(*arguments.where);
  if (!filter.ok()) return in_context(filter.error(), "--where");
  view->filter_ = *std::move(filter);
  return view;
}

bool TopicView::matches(text::RecordFields record) {
  text::RecordText text(record, decode_);
  if (!filter_ || filter_->matches(text)) return true;
  undecoded_.note(text.problem());
  return false;
}

std::unique_ptr<RowSink> TopicView::open_sink(std::vector<model::Column> columns) {
  return std::make_unique<Sink>(*this, std::move(columns));
}

void TopicView::warn() {
  if (undecoded_.count == 0 || std::exchange(warned_, true)) return;
  fmt::print(stderr, "warning: {}. If the producers use another registry, add --registry\n",
             printable(undecoded_.warning()));
}

}  // namespace strom::app

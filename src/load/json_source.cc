#include <algorithm>

#include "load/json_reader.h"
#include "load/row_source.h"
#include "model/number_types.h"
#include "text/json_value.h"

namespace strom::load {
namespace {

class JsonSource final : public RowSource {
 public:
  JsonSource(std::unique_ptr<text::ByteStream> text, ReadContext context)
      : text_(std::move(text)),
        reader_(*text_),
        context_(context),
        typed_(context.options.cells.for_typed()) {}

  Result<bool> advance() override {
    record_ = STROM_TRY(reader_.next());
    return !record_.empty();
  }

  Result<format::RowValue> row() override {
    const text::Json record = STROM_TRY(text::parse_json_record(record_));
    const auto& members = record.get_ref<const text::Json::object_t&>();
    if (!positions_ || !std::ranges::equal(members, names_, {}, &text::Json::object_t::value_type::first)) {
      positions_.reset();
      names_.clear();
      for (const auto& member : members) names_.push_back(member.first);
      positions_ = STROM_TRY(context_.columns.match(names_, context_.notices));
    }
    const auto& columns = context_.columns.schema().columns();
    format::RowValue row;
    row.fields.resize(columns.size());
    auto position = positions_->begin();
    for (const auto& [name, member] : members) {
      const std::optional<size_t> at = *position++;
      if (!at) continue;
      column_ = &columns[*at];
      auto value = text::value_from(member, columns[*at].type, leaves_);
      if (!value.ok()) {
        const model::DataType& type = column_->type;
        // A number that is no integer is parsed as a binary value.
        const bool is_number = member.is_number() || member.is_binary();
        if (holds_text(type) ||
            (type.is_nested() ? member.is_structured() : is_number && model::is_number(type.root)))
          context_.notices.misfit = column_->name;
        return in_context(value.error(), "column {}", column_->name);
      }
      row.fields[*at] = *std::move(value);
    }
    return row;
  }

  uint64_t position() const override { return reader_.line(); }
  bool ready() const override { return reader_.ready(); }
  std::optional<double> progress() const override { return text_->progress(); }

 private:
  Result<format::Value> parse_leaf(std::string_view text, const model::DataType& type, bool is_string) {
    const ReadOptions& options = context_.options;
    const bool wants_text = type.root == model::TypeRoot::kString || type.root == model::TypeRoot::kChar;
    const bool wants_bytes = type.root == model::TypeRoot::kBytes || type.root == model::TypeRoot::kBinary;
    if ((is_string || text == "NaN") &&
        std::ranges::find(options.cells.nulls, text) != options.cells.nulls.end())
      return format::Value();
    if (!is_string && (wants_bytes || (wants_text && !options.json_as_text)))
      return text::unexpected_cell(text, type, "put it in quotes");
    if (is_string) context_.notices.note_zeros(text, type, column_->name, &column_->type);
    return text::parse_cell(text, type, is_string ? options.cells : typed_, context_.notices.rounded_time);
  }

  const std::unique_ptr<text::ByteStream> text_;
  JsonReader reader_;
  const ReadContext context_;
  const text::CellRules typed_;
  const text::LeafParser leaves_ = std::bind_front(&JsonSource::parse_leaf, this);
  std::string_view record_;
  const model::Column* column_ = nullptr;  // Its value is being parsed.
  std::vector<std::string> names_;         // of the previous record
  std::optional<std::vector<std::optional<size_t>>> positions_;
};

}  // namespace

std::unique_ptr<RowSource> read_json(std::unique_ptr<text::ByteStream> text, ReadContext context) {
  return std::make_unique<JsonSource>(std::move(text), context);
}

}  // namespace strom::load

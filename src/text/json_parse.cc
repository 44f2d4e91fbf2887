// parse_json() of json_value.h.
#include <algorithm>
#include <array>
#include <span>

#include "base/display_text.h"
#include "text/json_value.h"

namespace strom::text {

namespace {

// JSON in which null stands in for the NaN and infinities that Python and others write without quotes.
struct FiniteJson {
  std::string text;
  std::vector<std::string_view> nulls;  // What each null of the text was, in order.
};

FiniteJson replace_non_finite(std::string_view text) {
  static constexpr std::array<std::string_view, 4> kWords{"null", "NaN", "Infinity", "-Infinity"};
  FiniteJson finite;
  bool in_string = false;
  while (!text.empty()) {
    const auto word =
        in_string ? kWords.end()
                  : std::ranges::find_if(kWords, [&](std::string_view one) { return text.starts_with(one); });
    if (word != kWords.end() && finite.nulls.size() <= kMaxJsonValues) {
      finite.text += "null";
      finite.nulls.push_back(*word);
      text.remove_prefix(word->size());
      continue;
    }
    if (text[0] == '"') in_string = !in_string;
    const std::string_view copied = text.substr(0, in_string && text[0] == '\\' ? 2 : 1);
    finite.text += copied;
    text.remove_prefix(copied.size());
  }
  return finite;
}

// Builds a document from nlohmann's events, within the limits.
class DocumentBuilder {
 public:
  DocumentBuilder(Json& root, std::span<const std::string_view> nulls) : root_(root), nulls_(nulls) {}
  const std::string& failure() const { return failure_; }

  bool null() {
    const std::string_view word =
        nulls_read_ < nulls_.size() ? nulls_[nulls_read_++] : std::string_view("null");
    return word == "null" ? add(nullptr) : add(Json::binary(std::vector<uint8_t>(word.begin(), word.end())));
  }
  bool boolean(bool value) { return add(value); }
  bool number_integer(int64_t value) { return add(value); }
  bool number_unsigned(uint64_t value) { return add(value); }
  bool number_float(double, const std::string& text) { return add(Json::binary({text.begin(), text.end()})); }
  bool string(std::string& value) { return add(std::move(value)); }
  bool binary(Json::binary_t&) { return false; }
  bool start_object(size_t) { return open(Json::object()); }
  bool start_array(size_t) { return open(Json::array()); }
  bool key(std::string& name) {
    key_ = std::move(name);
    return true;
  }
  bool end_array() {
    open_.pop_back();
    return true;
  }
  bool end_object() {
    std::vector<std::string_view> names;
    for (const auto& member : open_.back()->get_ref<Json::object_t&>()) names.push_back(member.first);
    std::ranges::sort(names);
    const auto twice = std::ranges::adjacent_find(names);
    if (twice != names.end()) return fail(fmt::format("the field '{}' appears twice", excerpt(*twice)));
    return end_array();
  }
  bool parse_error(size_t position, const std::string&, const Json::exception&) {
    error_position = position;
    return false;
  }

  size_t error_position = 0;

 private:
  bool fail(std::string reason) {
    failure_ = std::move(reason);
    return false;
  }
  bool add(Json value) {
    if (++values_ > kMaxJsonValues)
      return fail(fmt::format("the record has more than {} JSON values", kMaxJsonValues));
    if (open_.empty()) {
      last_ = &(root_ = std::move(value));
    } else if (open_.back()->is_array()) {
      last_ = &open_.back()->emplace_back(std::move(value));
    } else {  // not emplace(), which searches all members
      last_ =
          &open_.back()->get_ref<Json::object_t&>().emplace_back(std::move(key_), std::move(value)).second;
    }
    return true;
  }
  bool open(Json container) {
    if (open_.size() == kMaxJsonDepth)
      return fail(fmt::format("the JSON is nested deeper than {} levels", kMaxJsonDepth));
    if (!add(std::move(container))) return false;
    open_.push_back(last_);
    return true;
  }

  Json& root_;
  std::span<const std::string_view> nulls_;
  size_t nulls_read_ = 0;
  Json* last_ = nullptr;
  std::vector<Json*> open_;
  std::string key_;
  std::string failure_;
  size_t values_ = 0;
};

Result<Json> parse_document(std::string_view text, std::string_view expected,
                            std::span<const std::string_view> nulls = {}) {
  Json json;
  DocumentBuilder builder(json, nulls);
  if (Json::sax_parse(text, &builder)) return json;
  if (!builder.failure().empty()) return Error{ErrorCode::kCorruptRecord, builder.failure()};
  if (!is_utf8(text)) {
    return make_error(ErrorCode::kCorruptRecord,
                      "the text is not UTF-8; give its encoding, such as --encoding windows-1252");
  }
  constexpr size_t kContext = 30;
  if (text.size() <= 2 * kContext)
    return make_error(ErrorCode::kCorruptRecord, "expected {}, found '{}'", expected, excerpt(text));
  const size_t at = std::min(builder.error_position, text.size());
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found a syntax error at byte {}, after '{}'",
                    expected, at,
                    printable(text.substr(at - std::min(at, kContext), std::min(at, kContext))));
}

}  // namespace

Result<Json> parse_json(std::string_view text, const model::DataType& type) {
  return parse_document(text, type.to_string() + " as JSON");
}

Result<Json> parse_json_record(std::string_view text) {
  Result<Json> parsed = parse_document(text, "a JSON object");
  if (!parsed.ok() && (text.contains("NaN") || text.contains("Infinity"))) {
    const FiniteJson finite = replace_non_finite(text);
    parsed = parse_document(finite.text, "a JSON object", finite.nulls);
  }
  if (!parsed.ok()) return parsed;
  Json record = *std::move(parsed);
  if (record.is_object()) return record;
  return make_error(ErrorCode::kCorruptRecord, "expected a JSON object, found '{}'", excerpt(text));
}

std::string json_source_text(const Json& json) {
  if (json.is_binary()) return {json.get_binary().begin(), json.get_binary().end()};
  if (!json.is_structured()) return json.dump(-1, ' ', false, Json::error_handler_t::replace);
  std::string text;
  for (const auto& member : json.items()) {
    if (!text.empty()) text += ',';
    if (json.is_object()) text += json_source_text(member.key()) + ":";
    text += json_source_text(member.value());
  }
  return json.is_object() ? "{" + text + "}" : "[" + text + "]";
}

}  // namespace strom::text

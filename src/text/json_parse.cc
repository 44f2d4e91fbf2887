// parse_json() of json_value.h.
#include <algorithm>

#include "base/display_text.h"
#include "text/json_value.h"

namespace strom::text {

namespace {

// Builds a document from nlohmann's events, within the limits.
class DocumentBuilder {
 public:
  explicit DocumentBuilder(Json& root) : root_(root) {}
  const std::string& failure() const { return failure_; }

  bool null() { return add(nullptr); }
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
  Json* last_ = nullptr;
  std::vector<Json*> open_;
  std::string key_;
  std::string failure_;
  size_t values_ = 0;
};

Result<Json> parse_document(std::string_view text, std::string_view expected) {
  Json json;
  DocumentBuilder builder(json);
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
  Json record = STROM_TRY(parse_document(text, "a JSON object"));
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

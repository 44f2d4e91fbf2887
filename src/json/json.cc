#include "json/json.h"

#include <algorithm>
#include <vector>

namespace strom::json {
namespace {

using Kind = ParseError::Kind;

// Builds a document from nlohmann's events, within the limits.
template <class Value>
class DocumentBuilder {
 public:
  DocumentBuilder(Value& root, const ParseOptions& options) : options_(options), slot_(&root) {}
  const std::optional<ParseError>& error() const { return error_; }

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(int64_t value) { return add(value); }
  bool number_unsigned(uint64_t value) { return add(value); }
  bool number_float(double value, const std::string& text) {
    return add(options_.keep_digits ? Value::binary({text.begin(), text.end()}) : Value(value));
  }
  bool string(std::string& value) { return add(std::move(value)); }
  bool binary(Value::binary_t&) { return fail({Kind::kSyntax}); }
  bool start_object(size_t) { return open(Value::object()); }
  bool start_array(size_t) { return open(Value::array()); }
  bool key(std::string& name) {
    if (++open_.back().names > options_.max_members) return fail({Kind::kTooLarge});
    if constexpr (kOrdered) {
      // operator[] searches all members, so repeated names are left to end_object() if they are errors.
      slot_ =
          options_.unique_names ? &members().emplace_back(std::move(name), nullptr).second : &members()[name];
    } else {
      if (options_.unique_names && members().contains(name)) return fail({Kind::kRepeatedName, name});
      slot_ = &members()[name];
    }
    return true;
  }
  bool end_array() {
    open_.pop_back();
    return true;
  }
  bool end_object() {
    if (kOrdered && options_.unique_names) {
      std::vector<std::string_view> names;
      for (const auto& member : members()) names.push_back(member.first);
      std::ranges::sort(names);
      const auto twice = std::ranges::adjacent_find(names);
      if (twice != names.end()) return fail({Kind::kRepeatedName, std::string(*twice)});
    }
    return end_array();
  }
  bool parse_error(size_t position, const std::string&, const std::exception& exception) {
    return fail({Kind::kSyntax, exception.what(), position});
  }

 private:
  static constexpr bool kOrdered = std::is_same_v<Value, Ordered>;

  struct Container {
    Value* value;
    size_t names = 0;
  };

  auto& members() { return open_.back().value->template get_ref<typename Value::object_t&>(); }
  bool fail(ParseError error) {
    error_ = std::move(error);
    return false;
  }
  bool add(Value value) {
    if (open_.size() > options_.max_depth) return fail({Kind::kTooDeep});
    if (++values_ > options_.max_values) return fail({Kind::kTooLarge});
    if (!open_.empty() && open_.back().value->is_array()) {
      slot_ = &open_.back().value->emplace_back(std::move(value));
    } else {
      *slot_ = std::move(value);
    }
    return true;
  }
  bool open(Value container) {
    if (!add(std::move(container))) return false;
    open_.push_back({slot_});
    return true;
  }

  const ParseOptions& options_;
  Value* slot_;  // The root, member or element that was added last.
  std::vector<Container> open_;
  size_t values_ = 0;
  std::optional<ParseError> error_;
};

}  // namespace

template <class Value>
std::optional<ParseError> parse_into(Value& value, std::string_view text, const ParseOptions& options) {
  DocumentBuilder<Value> builder(value, options);
  if (!Value::sax_parse(text, &builder)) value = nullptr;
  return builder.error();
}

template <class Value>
Result<Value> parse(std::string_view text) {
  const ParseOptions options;
  Value value;
  const auto error = parse_into(value, text, options);
  if (!error) return value;
  if (error->kind != Kind::kTooDeep) return Error{ErrorCode::kCorruptRecord, "invalid JSON"};
  return make_error(ErrorCode::kCorruptRecord, "JSON is nested more than {} levels deep", options.max_depth);
}

template <class Value>
Value parse_or_null(std::string_view text) {
  Value value;
  parse_into(value, text, {});
  return value;
}

template std::optional<ParseError> parse_into(Sorted&, std::string_view, const ParseOptions&);
template std::optional<ParseError> parse_into(Ordered&, std::string_view, const ParseOptions&);
template Result<Sorted> parse(std::string_view);
template Result<Ordered> parse(std::string_view);
template Sorted parse_or_null(std::string_view);
template Ordered parse_or_null(std::string_view);

std::string print(const Sorted& value, PrintOptions options) {
  return value.dump(options.indent, ' ', options.ascii, Sorted::error_handler_t::replace);
}

std::string print(const Ordered& value, PrintOptions options) {
  return value.dump(options.indent, ' ', options.ascii, Ordered::error_handler_t::replace);
}

}  // namespace strom::json

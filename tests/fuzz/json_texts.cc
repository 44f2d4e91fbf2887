#include "tests/fuzz/json_texts.h"

#include "json/object.h"
#include "text/json_parameter.h"
#include "text/typed_json.h"

namespace strom::fuzz {
namespace {

template <class Value>
void read_as_every_type(const json::BasicObject<Value>& object, std::string_view name) {
  const int32_t number = object.int32(name, {-1, 9});
  STROM_CHECK(number >= -1 && number <= 9, "{} is out of range", number);
  (void)object.boolean(name);
  (void)object.nonempty_text(name);
  (void)object.bytes(name);
  (void)object.int32s(name);
  (void)object.texts(name);
  (void)object.strings(name);
  object.object(name).check_names({name});
  for (const auto& element : object.objects(name)) read_as_every_type(element, name);
}

// Returns whether the text was accepted.
template <class Value>
bool check_json_text(std::string_view text, const json::ParseOptions& options) {
  Value value;
  const Value expected = Value::parse(text, nullptr, false);
  if (const auto error = json::parse_into(value, text, options)) {
    STROM_CHECK(value.is_null(), "a part of a refused document was returned");
    STROM_CHECK(error->kind != json::ParseError::Kind::kSyntax || expected.is_discarded(),
                "valid JSON was refused");
    return false;
  }
  STROM_CHECK(options.keep_digits || value == expected, "the library reads another value");
  const std::string printed = json::print(value);
  check_same(as_bytes(printed), as_bytes(json::print(json::parse<Value>(printed).value())), "JSON");
  Status ignored;
  read_as_every_type(json::BasicObject<Value>(value, ignored), "a");
  return true;
}

// Whatever is accepted as a parameter can be written as JSON.
void check_json_parameter(std::string_view source) {
  using model::DataType;
  const auto given = text::parse_json(source, DataType::string());
  if (!given.ok()) return;
  const DataType row = DataType::row({{"a", DataType::array(DataType::float32())}, {"b", DataType::bytes()}});
  const DataType map = DataType::map(DataType::string(), DataType::decimal(10, 2));
  for (const DataType* expected : {static_cast<const DataType*>(nullptr), &row, &map, &map.value()}) {
    const auto bound = text::bind_json_parameter(*given, expected);
    if (!bound.ok()) continue;
    std::string written;
    text::TypedJson().append(written, bound->value, bound->type);
    STROM_CHECK(json::parse(written).ok(), "a parameter was written as invalid JSON");
  }
}

}  // namespace

// The first five bytes are the options.
void json_texts(ByteView input) {
  Choices choices(input);
  const json::ParseOptions options{.max_depth = choices.byte(),
                                   .max_members = choices.byte(),
                                   .max_values = choices.byte(),
                                   .unique_names = choices.below(2) == 1,
                                   .keep_digits = choices.below(2) == 1};
  // The library builds deep ordered objects recursively.
  const std::string_view text = as_text(choices.take(4096));
  const bool sorted = check_json_text<json::Sorted>(text, options);
  const bool ordered = check_json_text<json::Ordered>(text, options);
  check_json_parameter(text);
  STROM_CHECK(sorted == ordered, "only one value type accepts the text");
}

std::vector<Buffer> json_text_seeds() {
  std::vector<Buffer> seeds;
  for (const std::string_view text :
       {R"({"b":-0.0,"a":[{"a":7},{"a":["\ud83d\ude00",1e300]},{"a":{"k":"v"}},{"a":0.10}]})",
        R"({"a":[true],"b":null,"a":18446744073709551615})", "[[[[]]],", "\"\xff\""}) {
    seeds.push_back(seed({200, 200, 200, 0, 0}, text));
    seeds.push_back(seed({200, 200, 200, 1, 1}, text));
    seeds.push_back(seed({2, 2, 9, 0, 0}, text));
  }
  return seeds;
}

}  // namespace strom::fuzz

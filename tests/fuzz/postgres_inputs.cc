#include "tests/fuzz/postgres_inputs.h"

#include <algorithm>

#include "ingest/database/conversion.h"
#include "ingest/database/state.h"
#include "ingest/postgres/footprint.h"
#include "ingest/postgres/history.h"
#include "ingest/postgres/pgoutput_testing.h"
#include "text/storable.h"

namespace strom::fuzz {

namespace {

namespace postgres = ingest::postgres;

constexpr uint32_t kArrayBit = 1U << 31;

Result<model::DataType> resolve_fuzzed_type(postgres::TypeId type) {
  const model::DataType scalar = postgres::scalar_type({type.oid & ~kArrayBit, type.modifier});
  return (type.oid & kArrayBit) != 0 ? model::DataType::array(scalar) : scalar;
}

// Each message follows its size, in one byte.
void decode_pgoutput(Choices choices) {
  postgres::Decoder decoder(resolve_fuzzed_type);
  std::vector<ingest::SourceEvent> events;
  while (!choices.empty() && decoder.decode(choices.take(choices.byte()), events).ok()) {
  }
  for (const ingest::SourceEvent& event : events) {
    for (size_t i = 0; i < event.row.values.fields.size(); ++i) {
      bool rounded = false;
      const bool fits =
          text::check_storable(event.row.values.fields[i], event.table->columns[i].type, rounded).ok();
      STROM_CHECK(fits && !rounded, "a decoded value fits its column");
    }
  }
}

template <class Stored>
void reparse_stored(const std::string& text) {
  const Result<Stored> parsed = Stored::parse(text);
  if (!parsed.ok()) return;
  const std::string written = parsed->to_text();
  check_same(as_bytes(written), as_bytes(Stored::parse(written)->to_text()), "a part of a checkpoint");
}

void convert_number_text(const std::string& text) {
  using ingest::database::convert_value;
  const model::DataType string = model::DataType::string();
  for (const model::DataType& type : {model::DataType::decimal(20, 5), model::DataType::float64()}) {
    const auto number = convert_value(text, string, type);
    STROM_CHECK(!number || convert_value(*convert_value(*number, type, string), string, type) == number,
                "a converted number equals its own text");
  }
}

void reparse_driver_state(const std::string& text) {
  using ingest::database::State;
  const Result<State> state = State::parse_json(text);
  STROM_CHECK(!state.ok() || State::parse_json(state->to_json()).ok(), "a written checkpoint opens");
}

}  // namespace

void postgres_inputs(ByteView input) {
  Choices choices(input);
  if (choices.below(2) == 0) return decode_pgoutput(choices);
  std::string text = to_string(choices.rest());
  reparse_stored<postgres::Footprint>(text);
  reparse_stored<postgres::History>(text);
  reparse_driver_state(text);
  convert_number_text(text);
  STROM_CHECK(!postgres::timeline_end(text, 1) || text.contains('/'), "a timeline ends at an LSN");
  const auto tabs = std::ranges::count(text, '\t');
  std::vector<postgres::Cell> cells;
  postgres::split_copy_line(text, cells);
  STROM_CHECK(std::ssize(cells) == tabs + 1, "tabs separate the cells of a COPY");
}

std::vector<Buffer> postgres_input_seeds() {
  namespace messages = postgres::messages;
  const std::vector<std::pair<postgres::TypeId, std::string>> values{
      {{postgres::oid::kBool}, "t"},
      {{postgres::oid::kBytea}, "\\x00ff"},
      {{postgres::oid::kFloat8}, "-1.5e-7"},
      {{postgres::oid::kNumeric, (10 << 16) + 6}, "-12.50"},
      {{postgres::oid::kDate}, "0044-03-15 BC"},
      {{postgres::oid::kTime, 3}, "12:00:00.5"},
      {{postgres::oid::kTimestampTz}, "2024-02-29 13:45:07.123456+00"},
      {{postgres::oid::kText | kArrayBit}, R"({a,NULL,"b\"c"})"}};
  std::vector<Buffer> seeds{
      seed({1}, "1\t\\N\ta\\tb\n"), seed({1}, "9 c1 7 23 t4 v3 l5 f6 7 p6 8 g2 o4 v0 v1 v2 v3 v4"),
      seed({1}, "a 1 b 2 3 4 5 6 7 8 9 1 2 3 4 5 6 7"), seed({1}, "1\t0/30A0\treason\n")};
  ingest::database::State state{.source = "a", .tables = {{{"s", "t"}, "t"}}};
  state.tables[0].columns = {{{{0, 1}, {2, 4, "b", "a", true}}, 1, "7"},
                             {{{"c", "d", {"s", "u"}, 2, 1}}, "7", {1, 2}}};
  seeds.push_back(seed({1}, state.to_json()));
  seeds.push_back(seed({1}, state.to_compressed_json()));
  seeds.push_back(seed({1}, "-12.50e+3"));
  for (const auto& [type, value] : values) {
    Buffer& input = seeds.emplace_back(1, 0);
    for (const std::string& message :
         {messages::begin(1), messages::relation({{postgres::oid::kInt8}, type}),
          messages::change('I', messages::row('N', {"1", value})),
          messages::change('U', messages::row('O', {"1", value}) + messages::row('N', {"2", "u"})),
          messages::change('D', messages::row('K', {"2", "n"})), messages::truncate(),
          messages::commit(1, 2)})
      append(input, seed({message.size()}, message));
  }
  return seeds;
}

}  // namespace strom::fuzz

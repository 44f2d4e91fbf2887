#include "cli/output/listing.h"

#include "cli/choice.h"
#include "cli/output/row_sink.h"
#include "json/json.h"
#include "text/time_text.h"

namespace strom::app {

void add_output_option(CLI::App& command, Output& output) {
  command.add_option("-o,--output", output, "Output format: table or json.")
      ->transform(choice_of(
          std::vector<std::pair<std::string, Output>>{{"table", Output::kTable}, {"json", Output::kJson}}))
      ->option_text("table|json");
}

Status print_names(Output output, const std::vector<std::string>& names) {
  if (output == Output::kJson) return print_json(Json(names));
  std::string text;
  for (const std::string& name : names) text += name + '\n';
  return write_out(stdout, text);
}

Status print_json(const Json& json) { return write_out(stdout, json::print(json, {.indent = 2}) + '\n'); }

Json json_of(model::ServerId leader) { return leader == model::kNoServer ? Json() : Json(leader.value); }

std::string time_text(model::Timestamp time) { return text::timestamp_text({time.value, 0}, "Z"); }

Json json_of(model::Timestamp time) {
  return time == model::kNoTimestamp ? Json(nullptr) : Json(time_text(time));
}

}  // namespace strom::app

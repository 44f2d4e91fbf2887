#include "model/schema_registry.h"

#include "json/object.h"

namespace strom::model {

bool has_decoding_rules(std::string_view rule_set) {
  const json::Sorted rules = json::parse_or_null(rule_set);
  for (const std::string_view phase : {"domainRules", "encodingRules"}) {
    for (const json::Sorted& rule : json::member(rules, phase)) {
      if (json::member(rule, "disabled") != true && json::text_member(rule, "kind") != "CONDITION" &&
          (phase == "encodingRules" || json::text_member(rule, "mode") != "WRITE"))
        return true;
    }
  }
  return false;
}

}  // namespace strom::model

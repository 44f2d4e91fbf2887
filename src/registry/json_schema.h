// JsonSchema: a JSON Schema of draft 4 to 2020-12, whose keywords have valid types and whose every `$ref` is
// resolved among its references. Nothing is downloaded. Pure; any thread.
#pragma once

#include <array>
#include <map>
#include <memory>

#include "registry/schema_json.h"
#include "registry/schema_text.h"

namespace strom::registry {

inline constexpr std::array<std::string_view, 7> kJsonTypes = {"null",   "boolean", "integer", "number",
                                                               "string", "array",   "object"};

class JsonSchema {
 public:
  // Fails with kCorruptRecord.
  static Result<JsonSchema> parse(const SchemaText& schema);

  const Json& root() const { return *documents_.front(); }
  // Returns what the `$ref` of a subschema names, or null if it has none or belongs to another schema.
  const Json* target(const Json& subschema) const;

  // Fails with kCorruptRecord, which names the property. `format`, dynamic references and patterns that
  // matches_pattern() does not support are not checked.
  Status validate(const Json& value) const;

 private:
  std::vector<std::shared_ptr<const Json>> documents_;
  std::map<const Json*, const Json*> targets_;
};

}  // namespace strom::registry

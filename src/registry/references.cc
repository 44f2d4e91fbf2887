#include "registry/references.h"

#include <set>

#include "base/display_text.h"

namespace strom::registry {

namespace {

struct ReferenceWalk {
  const FetchReference& fetch;
  std::vector<ReferencedText>& found;
  std::set<std::string> followed = {};
  std::map<std::string, std::string> texts = {};  // by name
  size_t bytes = 0;

  // Returns the document's text, after adding all that it refers to.
  Result<std::string> visit(const Json& document) {
    std::string text = text_member(document, "schema");
    if (text.empty()) return invalid_schema("'schema' is missing or empty");
    bytes += text.size();
    if (bytes > kMaxResolvedBytes)
      return invalid_schema("the schema and its references exceed {} bytes", kMaxResolvedBytes);
    for (const Json& reference : member(document, "references")) {
      std::string name = text_member(reference, "name");
      if (!followed.insert(json::print(reference)).second) continue;
      if (followed.size() > kMaxReferencedSchemas)
        return invalid_schema("the schema refers to more than {} others", kMaxReferencedSchemas);
      const Json next = STROM_TRY(fetch(reference));
      const auto [known, is_new] = texts.emplace(name, text_member(next, "schema"));
      if (known->second != text_member(next, "schema"))
        return invalid_schema(
            "reference '{}' is used in two different versions; refer to the same one everywhere",
            excerpt(name));
      std::string referenced = STROM_TRY(visit(next));
      if (is_new) found.push_back({std::move(name), std::move(referenced)});
    }
    return text;
  }
};

}  // namespace

Result<SchemaText> resolve_references(const Json& document, const FetchReference& fetch) {
  const std::string name = text_member(document, "schemaType");
  const auto type = name.empty() ? SchemaType::kAvro : parse_schema_type(name);
  if (!type)
    return invalid_schema("schema type '{}' is not supported; valid values: AVRO, PROTOBUF, JSON",
                          excerpt(name));
  SchemaText schema{.type = *type};
  ReferenceWalk walk{fetch, schema.references};
  schema.text = STROM_TRY(walk.visit(document));
  return schema;
}

Result<SchemaText> resolve_by_id(const Json& document, const Json& documents) {
  return resolve_references(document, [&](const Json& reference) -> Result<Json> {
    const Json& found = member(documents, std::to_string(count_member(reference, "id")));
    if (found.is_null())
      return invalid_schema("reference {} not found", excerpt(text_member(reference, "name")));
    return Json(found);
  });
}

}  // namespace strom::registry

#include "registry/avro_text.h"

#include <set>

#include "avro/names.h"
#include "registry/avro_schema.h"
#include "registry/schema_json.h"

namespace strom::registry {

namespace {

bool declares_avro_name(std::string_view kind) {
  return kind == "record" || kind == "error" || kind == "enum" || kind == "fixed";
}

// Appends the members of `from` that `to` lacks, in the order of their names.
void append_other_members(const Json& from, json::Ordered& to) {
  for (const auto& [key, value] : from.items()) {
    if (!to.contains(key)) to[key] = json::Ordered(value);
  }
}

// Takes valid types.
class AvroPrinter {
 public:
  // Records where the types of a reference are defined.
  void add_definitions(const Json& type, const std::string& space) {
    const std::string kind = text_member(type, "type");
    if (type.is_array()) {
      for (const Json& branch : type) add_definitions(branch, space);
    } else if (kind == "array" || kind == "map") {
      add_definitions(member(type, kind == "array" ? "items" : "values"), space);
    } else if (declares_avro_name(kind)) {
      const std::string name = avro::avro_declared_name(type, space);
      definitions_[name] = {&type, space};
      if (kind == "enum" || kind == "fixed") return;
      for (const Json& field : member(type, "fields"))
        add_definitions(member(field, "type"), avro::avro_namespace(name));
    }
  }

  // `space` is the namespace in which the source has the type, and `enclosing` that in which it is printed.
  Result<json::Ordered> print(const Json& type, const std::string& space, const std::string& enclosing,
                              int depth) {
    if (depth > kMaxSchemaDepth)
      return invalid_schema("with its references, the schema is nested more than {} levels deep",
                            kMaxSchemaDepth);
    if (type.is_array()) {
      json::Ordered branches = json::Ordered::array();
      for (const Json& branch : type)
        branches.push_back(STROM_TRY(print(branch, space, enclosing, depth + 1)));
      return branches;
    }
    const std::string kind = type.is_string() ? type.get<std::string>() : text_member(type, "type");
    json::Ordered printed;
    printed["type"] = kind;
    if (avro::avro_primitive(kind)) {
      if (type.size() == 1) return json::Ordered(kind);
    } else if (type.is_object() && declares_avro_name(kind)) {
      return print_definition(type, space, enclosing, depth);
    } else if (type.is_object() && (kind == "array" || kind == "map")) {
      const char* key = kind == "array" ? "items" : "values";
      printed[key] = STROM_TRY(print(member(type, key), space, enclosing, depth + 1));
    } else {
      return print_name(kind, space, enclosing, depth);
    }
    append_other_members(type, printed);
    return printed;
  }

 private:
  struct Definition {
    const Json* type = nullptr;
    std::string space;
  };

  Result<json::Ordered> print_name(const std::string& given, const std::string& space,
                                   const std::string& enclosing, int depth) {
    std::string name = avro::avro_full_name(given, space);
    if (!printed_.contains(name) && !definitions_.contains(name)) name = given;
    const auto found = definitions_.find(name);
    if (printed_.contains(name) || found == definitions_.end()) return json::Ordered(name);
    return print_definition(*found->second.type, found->second.space, enclosing, depth);
  }

  Result<json::Ordered> print_definition(const Json& type, const std::string& space,
                                         const std::string& enclosing, int depth) {
    const std::string name = avro::avro_declared_name(type, space);
    if (!printed_.insert(name).second) return json::Ordered(name);
    const std::string own = avro::avro_namespace(name);
    const std::string kind = text_member(type, "type");
    json::Ordered printed;
    printed["type"] = kind;
    printed["name"] = std::string(avro::avro_simple_name(name));
    printed["namespace"] = own;
    if (kind == "record" || kind == "error") {
      json::Ordered fields = json::Ordered::array();
      for (const Json& field : member(type, "fields")) {
        json::Ordered one;
        one["name"] = text_member(field, "name");
        one["type"] = STROM_TRY(print(member(field, "type"), own, own, depth + 1));
        append_other_members(field, one);
        fields.push_back(std::move(one));
      }
      printed["fields"] = std::move(fields);
    }
    append_other_members(type, printed);
    if (own == enclosing) printed.erase("namespace");
    return printed;
  }

  std::map<std::string, Definition> definitions_;
  std::set<std::string> printed_;
};

}  // namespace

Result<std::string> avro_text(const SchemaText& schema, AvroReferences references) {
  STROM_TRY(parse_avro_schema(schema));
  AvroPrinter printer;
  std::vector<Json> documents(references == AvroReferences::kInlined ? schema.references.size() : 0);
  for (size_t i = 0; i < documents.size(); ++i) {
    documents[i] = STROM_TRY(json::parse(schema.references[i].text));
    printer.add_definitions(documents[i], "");
  }
  const Json root = STROM_TRY(json::parse(schema.text));
  return json::print(STROM_TRY(printer.print(root, "", "", 0)));
}

}  // namespace strom::registry

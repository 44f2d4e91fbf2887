// Avro's rules for names and namespaces. Pure; any thread.
#pragma once

#include "avro/schema.h"
#include "json/object.h"

namespace strom::avro {

inline std::optional<AvroKind> avro_primitive(std::string_view name) {
  using enum AvroKind;
  for (const AvroKind kind : {kNull, kBoolean, kInt, kLong, kFloat, kDouble, kBytes, kString}) {
    if (avro_kind_name(kind) == name) return kind;
  }
  return std::nullopt;
}

// Returns the full name that `name` has in the namespace `space`.
inline std::string avro_full_name(const std::string& name, const std::string& space) {
  if (name.starts_with('.')) return name.substr(1);
  return space.empty() || name.contains('.') ? name : space + "." + name;
}

// Returns the full name that the definition of a record, enum or fixed declares.
inline std::string avro_declared_name(const json::Sorted& type, const std::string& space) {
  return avro_full_name(json::text_member(type, "name"), json::member(type, "namespace").is_string()
                                                             ? json::text_member(type, "namespace")
                                                             : space);
}

inline std::string avro_namespace(const std::string& full_name) {
  return full_name.contains('.') ? full_name.substr(0, full_name.rfind('.')) : std::string();
}

inline std::string_view avro_simple_name(std::string_view full_name) {
  return full_name.substr(full_name.rfind('.') + 1);
}

}  // namespace strom::avro

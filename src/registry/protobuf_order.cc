#include "registry/protobuf_order.h"

#include <algorithm>
#include <list>
#include <map>

namespace strom::registry {

namespace {

template <class T, class Key>
void sort_repeated(pb::RepeatedPtrField<T>* list, const Key& key, int skipped = 0) {
  // The sort is stable. std::stable_sort does not compile without a warning with libstdc++ 12.
  const auto less = [&](const T* a, const T* b) { return key(*a) < key(*b); };
  const auto first = list->pointer_begin() + std::min(skipped, list->size());
  std::list<T*> sorted(first, list->pointer_end());
  sorted.sort(less);
  std::copy(sorted.begin(), sorted.end(), first);
}

template <class Type>
void sort_reserved(Type& type) {
  sort_repeated(type.mutable_reserved_range(), [](const auto& range) { return range.start(); });
  sort_repeated(type.mutable_reserved_name(), std::identity());
}

template <class Scope>
void sort_enums_and_extensions(Scope& scope, bool proto3) {
  for (pb::EnumDescriptorProto& type : *scope.mutable_enum_type()) {
    const auto key = [](const pb::EnumValueDescriptorProto& value) {
      return std::tuple(value.number() != 0, value.number(), std::string_view(value.name()));
    };
    sort_repeated(type.mutable_value(), key, proto3 ? 0 : 1);
    sort_reserved(type);
  }
  sort_repeated(scope.mutable_extension(), [](const pb::FieldDescriptorProto& field) {
    return std::pair(std::string_view(field.extendee()), field.number());
  });
}

// The fields of a oneof must be adjacent, and the oneofs of `optional` fields must follow the others.
void sort_fields(pb::DescriptorProto& message) {
  std::vector<int32_t> lowest(static_cast<size_t>(message.oneof_decl_size()), INT32_MAX);
  for (const pb::FieldDescriptorProto& field : message.field()) {
    if (field.has_oneof_index())
      lowest[field.oneof_index()] = std::min(lowest[field.oneof_index()], field.number());
  }
  sort_repeated(message.mutable_field(), [&](const pb::FieldDescriptorProto& field) {
    const bool grouped = field.has_oneof_index() && !field.proto3_optional();
    return std::pair(grouped ? lowest[field.oneof_index()] : 0, field.number());
  });
  pb::RepeatedPtrField<pb::OneofDescriptorProto> oneofs;
  std::map<int32_t, int32_t> moved;
  for (const bool synthetic : {false, true}) {
    for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
      if (!field.has_oneof_index() || field.proto3_optional() != synthetic) continue;
      const auto [entry, is_new] = moved.emplace(field.oneof_index(), oneofs.size());
      if (is_new) *oneofs.Add() = message.oneof_decl(field.oneof_index());
      field.set_oneof_index(entry->second);
    }
  }
  message.mutable_oneof_decl()->Swap(&oneofs);
}

void sort_message(pb::DescriptorProto& message, bool proto3) {
  sort_fields(message);
  sort_reserved(message);
  sort_repeated(message.mutable_extension_range(), [](const auto& range) { return range.start(); });
  sort_enums_and_extensions(message, proto3);
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) sort_message(nested, proto3);
}

}  // namespace

void sort_declarations(pb::FileDescriptorProto& file) {
  set_imports(file, imports_of(file));
  const bool proto3 = file.syntax() == "proto3";
  sort_enums_and_extensions(file, proto3);
  for (pb::DescriptorProto& message : *file.mutable_message_type()) sort_message(message, proto3);
}

}  // namespace strom::registry

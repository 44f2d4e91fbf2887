#include "registry/protobuf_schema.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>
#include <google/protobuf/descriptor.h>

#include "auth/crypto.h"
#include "base/display_text.h"
#include "registry/protobuf_file.h"
#include "registry/protobuf_imports.h"
#include "registry/protobuf_order.h"
#include "registry/protobuf_repair.h"
#include "registry/schema_json.h"

namespace strom::registry {

namespace {

constexpr const char* kRootFile = "default";
constexpr const char* kDescriptorFile = "google/protobuf/descriptor.proto";
constexpr int kMetaOption = 1088;
constexpr int kMetaParams = 2;

struct BuildErrors final : pb::DescriptorPool::ErrorCollector {
  void AddError(const std::string&, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    if (first.empty()) first = fmt::format("{}: {}", excerpt(element), excerpt(message, 300));
  }
  std::string first;
};

// Copies a valid file and its imports into another pool.
const pb::FileDescriptor* copy_file(const pb::FileDescriptor& file, pb::DescriptorPool& pool) {
  if (const auto* known = pool.FindFileByName(file.name())) return known;
  for (int i = 0; i < file.dependency_count(); ++i) copy_file(*file.dependency(i), pool);
  pb::FileDescriptorProto proto;
  file.CopyTo(&proto);
  return pool.BuildFile(proto);
}

struct PoolLoader {
  const std::vector<ReferencedText>& references;
  pb::DescriptorPool& pool;
  std::set<std::string> started = {};
  std::map<std::string, Error> failed = {};
  bool cyclic = false;
  std::vector<std::string> ignored = {};  // of the file that was built last

  // A file is changed only if libprotobuf refuses it, so that the stored fingerprints of the others hold.
  Result<const pb::FileDescriptor*> build(const std::string& path, std::string_view text) {
    if (const auto known = failed.find(path); known != failed.end()) return known->second;
    cyclic |= !started.insert(path).second;
    if (cyclic) return invalid_schema("the imports form a cycle");
    auto built = build_file(path, {std::string(text)}, /*repairs=*/false);
    for (const DroppedOptions which : {DroppedOptions::kCustom, DroppedOptions::kAll}) {
      if (built.ok() || cyclic) return built;
      built = build_file(
          path, is_serialized_proto(text) ? StrippedProto{std::string(text)} : without_options(text, which),
          /*repairs=*/true);
    }
    if (!built.ok()) failed.emplace(path, built.error());
    return built;
  }

  // An import that cannot be loaded may only declare options, so a repair tries to do without it.
  Result<const pb::FileDescriptor*> build_file(const std::string& path, StrippedProto source, bool repairs) {
    pb::FileDescriptorProto file = STROM_TRY(read_proto_file(source.text));
    file.set_name(path);
    ProtoImports imports = imports_of(file);
    std::optional<Error> missing;
    for (const std::string& dependency : file.dependency()) {
      const auto loaded = load(dependency);
      if (loaded.ok()) continue;
      if (!missing) missing = invalid_schema("import {}: {}", excerpt(dependency), loaded.error().message);
      if (!repairs || cyclic) return *missing;
      imports.erase(dependency);
      source.options.push_back("import " + dependency);
    }
    if (repairs) {
      // Confluent's registry lets a file declare options without this import.
      if (file.extension_size() > 0 && load(kDescriptorFile).ok()) imports.emplace(kDescriptorFile, false);
      set_imports(file, imports);
      separate_names(file);
    }
    ignored = std::move(source.options);
    BuildErrors errors;
    if (const auto* built = pool.BuildFileCollectingErrors(file, &errors)) return built;
    return missing ? *missing : invalid_schema("{}", errors.first);
  }

  // The library's own well-known types take precedence, because it may be unable to read a later release's.
  Result<const pb::FileDescriptor*> load(const std::string& path) {
    if (const auto* known = pool.FindFileByName(path)) return known;
    if (const auto* own = pb::DescriptorPool::generated_pool()->FindFileByName(path)) {
      if (const auto* copied = copy_file(*own, pool)) return copied;
      return invalid_schema("another file defines the same names");
    }
    const auto reference = std::ranges::find(references, path, &ReferencedText::name);
    if (reference != references.end()) return build(path, reference->text);
    if (const auto text = builtin_proto_file(path)) return build(path, *text);
    return invalid_schema("not found; add a reference with this name");
  }
};

// Printing a map as map<K, V> hides its entry, and would shift the indexes of the messages after it. Such
// entries get `map_entry = false`, which prints them as messages. Returns whether there are any.
bool expose_map_entries(pb::RepeatedPtrField<pb::DescriptorProto>& messages) {
  const bool shifts = !std::is_partitioned(messages.rbegin(), messages.rend(), is_map_entry);
  bool exposed = shifts;
  for (pb::DescriptorProto& message : messages) {
    if (message.has_options() && !is_map_entry(message)) message.mutable_options()->clear_map_entry();
    if (shifts && is_map_entry(message)) message.mutable_options()->set_map_entry(false);
    exposed |= expose_map_entries(*message.mutable_nested_type());
  }
  return exposed;
}

// Returns the values of a string or message field in a serialized message.
std::vector<std::string> values_of_field(const std::string& message, int number) {
  std::vector<std::string> values;
  pb::UnknownFieldSet fields;
  if (!fields.ParseFromString(message)) return values;
  for (int i = 0; i < fields.field_count(); ++i) {
    const pb::UnknownField& field = fields.field(i);
    if (field.number() == number && field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED)
      values.push_back(field.length_delimited());
  }
  return values;
}

}  // namespace

Result<ProtobufSchema> ProtobufSchema::parse(const SchemaText& schema) {
  const pb::LogSilencer silencer;
  ProtobufSchema parsed;
  parsed.pool_ = std::make_shared<pb::DescriptorPool>();
  PoolLoader loader{schema.references, *parsed.pool_};
  parsed.file_ = STROM_TRY(loader.build(kRootFile, schema.text));
  parsed.ignored_ = std::move(loader.ignored);
  std::ranges::sort(parsed.ignored_);
  return parsed;
}

Result<const pb::Descriptor*> ProtobufSchema::message(std::span<const int32_t> indexes) const {
  static constexpr int32_t kFirst[] = {0};
  if (indexes.empty()) indexes = kFirst;
  const pb::Descriptor* found = nullptr;
  for (const int32_t index : indexes) {
    if (index < 0 || index >= (found != nullptr ? found->nested_type_count() : file_->message_type_count()))
      return invalid_schema("the schema has no message at index {}",
                            excerpt(fmt::format("{}", fmt::join(indexes, "."))));
    found = found != nullptr ? found->nested_type(index) : file_->message_type(index);
  }
  return found;
}

std::string ProtobufSchema::to_text() const {
  const pb::LogSilencer silencer;
  pb::FileDescriptorProto proto;
  file_->CopyTo(&proto);
  if (!expose_map_entries(*proto.mutable_message_type())) return declared_name(file_->DebugString());
  pb::DescriptorPool pool;
  for (int i = 0; i < file_->dependency_count(); ++i) copy_file(*file_->dependency(i), pool);
  const pb::FileDescriptor* exposed = pool.BuildFile(proto);
  STROM_CHECK(exposed != nullptr, "a map entry is also valid as an ordinary message");
  std::string text = declared_name(exposed->DebugString());
  constexpr std::string_view kMark = "option map_entry = false;\n";
  for (size_t at = text.find(kMark); at != std::string::npos; at = text.find(kMark, at))
    text.replace(at, kMark.size(), "option map_entry = true;\n");
  return text;
}

std::string ProtobufSchema::to_base64() const {
  const pb::LogSilencer silencer;
  pb::FileDescriptorProto proto;
  file_->CopyTo(&proto);
  restore_names(proto);
  return auth::to_base64(proto.SerializeAsString());
}

ProtobufSchema ProtobufSchema::sorted() const {
  const pb::LogSilencer silencer;
  pb::FileDescriptorProto proto;
  file_->CopyTo(&proto);
  sort_declarations(proto);
  ProtobufSchema result = *this;
  result.pool_ = std::make_shared<pb::DescriptorPool>();
  for (int i = 0; i < file_->dependency_count(); ++i) copy_file(*file_->dependency(i), *result.pool_);
  result.file_ = result.pool_->BuildFile(proto);
  return result.file_ != nullptr ? result : *this;
}

std::map<std::string, std::string> protobuf_field_parameters(const pb::FieldDescriptor& field) {
  std::map<std::string, std::string> parameters;
  for (const std::string& meta : values_of_field(field.options().SerializeAsString(), kMetaOption)) {
    for (const std::string& entry : values_of_field(meta, kMetaParams)) {
      const std::vector<std::string> keys = values_of_field(entry, 1);
      const std::vector<std::string> values = values_of_field(entry, 2);
      if (!keys.empty()) parameters[keys.back()] = values.empty() ? "" : values.back();
    }
  }
  return parameters;
}

}  // namespace strom::registry

#include "registry/protobuf_file.h"

#include <algorithm>

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/reflection.h>

#include "auth/crypto.h"
#include "base/strings.h"
#include "registry/protobuf_imports.h"
#include "registry/protobuf_tokens.h"
#include "registry/schema_json.h"
#include "registry/schema_text.h"

namespace strom::registry {

namespace {

// The parser recurses without a limit, and goes on after an invalid token.
Status check_tokens(std::string_view text) {
  ProtoTokens tokens(text);
  int braces = 0;
  int angles = 0;
  for (bool first = true; tokens.tokenizer.Next(); first = false) {
    const std::string& token = tokens.tokenizer.current().text;
    if (first && token == "edition")
      return invalid_schema("editions are not supported; use proto2 or proto3");
    braces = std::max(0, braces + (token == "{") - (token == "}"));
    angles = std::max(0, angles + (token == "<") - (token == ">"));
    if (braces + angles > kMaxSchemaDepth)
      return invalid_schema("the file is nested more than {} levels deep", kMaxSchemaDepth);
  }
  return tokens.errors.first.empty() ? Status() : invalid_schema("{}", tokens.errors.first);
}

// The message indexes in a record count only the messages that a text declares.
void move_map_entries_last(pb::DescriptorProto& message) {
  pb::RepeatedPtrField<pb::DescriptorProto> declared;
  pb::RepeatedPtrField<pb::DescriptorProto> entries;
  for (pb::DescriptorProto& type : *message.mutable_nested_type()) {
    move_map_entries_last(type);
    (is_map_entry(type) ? entries : declared).Add()->Swap(&type);
  }
  declared.MergeFrom(entries);
  message.mutable_nested_type()->Swap(&declared);
}

std::string default_json_name(std::string_view name) {
  std::string result;
  for (size_t i = 0; i < name.size(); ++i) {
    if (name[i] != '_') result += i > 0 && name[i - 1] == '_' ? ascii_upper(name[i]) : name[i];
  }
  return result;
}

// Visits every part of a FileDescriptorProto.
struct FileReview {
  bool serialized = false;
  bool uses_meta = false;

  Status visit(pb::Message& part, size_t name_bytes) {
    if (auto* field = dynamic_cast<pb::FieldDescriptorProto*>(&part);
        field != nullptr && field->json_name() == default_json_name(field->name())) {
      field->clear_json_name();
    }
    const pb::Reflection& reflection = *part.GetReflection();
    std::vector<const pb::FieldDescriptor*> fields;
    reflection.ListFields(part, &fields);
    for (const pb::FieldDescriptor* field : fields) {
      if (field->name() == "uninterpreted_option") {
        review_options(part, *field);
      } else if (field->name() == "name" || field->name() == "package") {
        name_bytes += reflection.GetString(part, field).size();
        if (name_bytes > kMaxFullNameBytes)
          return invalid_schema("a name has more than {} bytes", kMaxFullNameBytes);
      } else if (field->message_type() != nullptr && !field->is_repeated()) {
        STROM_TRY(visit(*reflection.MutableMessage(&part, field), name_bytes));
      } else if (field->message_type() != nullptr) {
        for (int i = 0; i < reflection.FieldSize(part, field); ++i)
          STROM_TRY(visit(*reflection.MutableRepeatedMessage(&part, field, i), name_bytes));
      }
    }
    return {};
  }

  // Drops the standard options of later Protobuf releases, such as debug_redact, and those that a descriptor
  // has left uninterpreted. None changes the encoding.
  void review_options(pb::Message& options, const pb::FieldDescriptor& field) {
    const auto list =
        options.GetReflection()->GetMutableRepeatedFieldRef<pb::UninterpretedOption>(&options, &field);
    std::vector<pb::UninterpretedOption> kept;
    for (int i = 0; i < list.size() && !serialized; ++i) {
      pb::UninterpretedOption scratch;
      const pb::UninterpretedOption& option = list.Get(i, &scratch);
      const std::string& name = option.name(0).name_part();
      uses_meta |= name.starts_with("confluent.") || name.starts_with(".confluent.");
      if (option.name(0).is_extension() || options.GetDescriptor()->FindFieldByName(name) != nullptr)
        kept.push_back(option);
    }
    list.CopyFrom(kept);
  }
};

Status parse_proto_text(std::string_view text, pb::FileDescriptorProto& file) {
  STROM_TRY(check_tokens(text));
  ProtoTokens tokens(text);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&tokens.errors);
  if (!parser.Parse(&tokens.tokenizer, &file)) return invalid_schema("{}", tokens.errors.first);
  for (pb::DescriptorProto& message : *file.mutable_message_type()) move_map_entries_last(message);
  return {};
}

}  // namespace

bool is_serialized_proto(std::string_view text) { return auth::from_base64(text).has_value(); }

ProtoImports imports_of(const pb::FileDescriptorProto& file) {
  ProtoImports imports;
  for (const std::string& path : file.dependency()) imports[path] = false;
  for (const int32_t index : file.public_dependency()) {
    if (index >= 0 && index < file.dependency_size()) imports[file.dependency(index)] = true;
  }
  return imports;
}

void set_imports(pb::FileDescriptorProto& file, const ProtoImports& imports) {
  file.clear_dependency();
  file.clear_public_dependency();
  for (const auto& [path, is_public] : imports) {
    if (is_public) file.add_public_dependency(file.dependency_size());
    file.add_dependency(path);
  }
}

Result<pb::FileDescriptorProto> read_proto_file(std::string_view text) {
  pb::FileDescriptorProto file;
  const auto bytes = auth::from_base64(text);
  if (!bytes) {
    STROM_TRY(parse_proto_text(text, file));
  } else if (bytes->empty() || !file.ParseFromString(*bytes)) {
    return invalid_schema("expected a .proto file, or a FileDescriptorProto in base64");
  }
  if (file.syntax() == "editions") return invalid_schema("editions are not supported; use proto2 or proto3");
  file.clear_name();
  file.clear_source_code_info();
  file.clear_weak_dependency();
  FileReview review{.serialized = bytes.has_value()};
  STROM_TRY(review.visit(file, 0));
  // Texts may use Confluent's options without importing them.
  if (review.uses_meta &&
      std::count(file.dependency().begin(), file.dependency().end(), kConfluentMetaFile) == 0)
    file.add_dependency(kConfluentMetaFile);
  return file;
}

}  // namespace strom::registry

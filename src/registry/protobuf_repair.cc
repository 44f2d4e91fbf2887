#include "registry/protobuf_repair.h"

#include <set>

#include <fmt/ranges.h>

#include "base/strings.h"
#include "registry/protobuf_schema.h"
#include "registry/protobuf_tokens.h"

namespace strom::registry {

namespace {

// A suffix is this, a number and an underscore.
constexpr std::string_view kNameSuffix = "_STROM_DUPLICATE_";

class OptionStripper {
 public:
  OptionStripper(std::string_view text, DroppedOptions which) : which_(which) {
    ProtoTokens input(text);
    while (input.tokenizer.Next()) tokens_.push_back(input.tokenizer.current());
    proto3_ = text_at(0) == "syntax" && text_at(2).contains("proto3");
  }

  StrippedProto run() && {
    for (size_t at = 0; at < tokens_.size();) {
      const std::string_view before = at == 0 ? ";" : text_at(at - 1);
      if (text_at(at) == "option" && (before == ";" || before == "{" || before == "}")) {
        const size_t end = find_end(at, ";");
        if (keeps(at + 1, end, "")) copy(at, end + 1);
        at = end + 1;
      } else if (text_at(at) == "[") {
        at = copy_list(at, before);
      } else {
        if (text_at(at) == "{") scopes_.push_back(before);
        if (text_at(at) == "}" && !scopes_.empty()) scopes_.pop_back();
        copy(at, at + 1);
        ++at;
      }
    }
    return std::move(result_);
  }

 private:
  std::string_view text_at(size_t index) const {
    return index < tokens_.size() ? std::string_view(tokens_[index].text) : std::string_view();
  }

  // Returns the first of the characters `ends` that is outside all brackets.
  size_t find_end(size_t at, std::string_view ends) const {
    for (int depth = 0; at < tokens_.size(); ++at) {
      const std::string_view text = text_at(at);
      if (depth == 0 && text.size() == 1 && ends.contains(text)) break;
      if (text == "{" || text == "[") ++depth;
      if (text == "}" || text == "]") --depth;
    }
    return at;
  }

  // Records an option that is dropped. One that does not end is left to the parser.
  bool keeps(size_t begin, size_t end, std::string_view field) {
    const std::string_view name = text_at(begin);
    const bool confluent = text_at(begin + (text_at(begin + 1) == "." ? 2 : 1)) == "confluent";
    if (end == tokens_.size() || name == "map_entry" || (name == "default" && !proto3_)) return true;
    if (which_ == DroppedOptions::kCustom && (name == "(" ? confluent : name != "allow_alias")) return true;
    std::string option = fmt::format("{} {}:", fmt::join(scopes_, "."), field);
    for (size_t at = begin; at < end; ++at) option += " " + tokens_[at].text;
    result_.options.push_back(std::move(option));
    return false;
  }

  // Copies what remains of the list that opens at `open`, and returns the position after it.
  size_t copy_list(size_t open, std::string_view field) {
    bool copied = false;
    size_t separator = open;
    do {
      const size_t end = find_end(separator + 1, ",]");
      if (keeps(separator + 1, end, field)) {
        const size_t mark = std::exchange(copied, true) ? separator : open;
        copy(mark, mark + 1);
        copy(separator + 1, end);
      }
      separator = end;
    } while (text_at(separator) == ",");
    if (copied) copy(separator, separator + 1);
    return separator + 1;
  }

  void copy(size_t begin, size_t end) {
    for (size_t at = begin; at < std::min(end, tokens_.size()); ++at) {
      const pb::io::Tokenizer::Token& token = tokens_[at];
      for (; line_ < token.line; ++line_, column_ = 0) result_.text += '\n';
      for (; column_ < token.column; ++column_) result_.text += ' ';
      result_.text += token.text;
      column_ = token.end_column;
    }
  }

  const DroppedOptions which_;
  std::vector<pb::io::Tokenizer::Token> tokens_;
  bool proto3_ = false;
  std::vector<std::string_view> scopes_;
  int line_ = 0;
  int column_ = 0;
  StrippedProto result_;
};

std::string folded_name(std::string_view name) {
  std::string folded = to_lower(name);
  std::erase(folded, '_');
  return folded;
}

// An exact duplicate within one message or enum stays, so that it is refused.
struct NameSeparator {
  int renamed = 0;

  void rename(std::string& name) { name += fmt::format("{}{}_", kNameSuffix, ++renamed); }

  void visit(pb::RepeatedPtrField<pb::EnumDescriptorProto>& enums) {
    std::set<std::string> in_scope;
    for (pb::EnumDescriptorProto& type : enums) {
      const std::string prefix = folded_name(type.name());
      std::set<std::string> exact;
      std::set<std::string> folded;
      std::set<int32_t> numbers;
      for (pb::EnumValueDescriptorProto& value : *type.mutable_value()) {
        if (!numbers.insert(value.number()).second) type.mutable_options()->set_allow_alias(true);
        if (!exact.insert(value.name()).second) continue;
        std::string key = folded_name(value.name());
        if (key.starts_with(prefix) && key != prefix) key.erase(0, prefix.size());
        const bool is_distinct = folded.insert(std::move(key)).second;
        if (!in_scope.insert(value.name()).second || !is_distinct) rename(*value.mutable_name());
      }
    }
  }

  // The name of a map determines that of its entry, so maps come first and keep theirs.
  void visit(pb::DescriptorProto& message) {
    std::set<std::string> exact;
    std::set<std::string> folded;
    for (const bool maps : {true, false}) {
      for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
        if (field.type_name().ends_with("Entry") != maps || !exact.insert(field.name()).second) continue;
        if (!folded.insert(folded_name(field.name())).second) rename(*field.mutable_name());
      }
    }
    visit(*message.mutable_enum_type());
    for (pb::DescriptorProto& nested : *message.mutable_nested_type()) visit(nested);
  }
};

template <class Scope>
void restore_enum_names(Scope& scope) {
  for (pb::EnumDescriptorProto& type : *scope.mutable_enum_type()) {
    for (pb::EnumValueDescriptorProto& value : *type.mutable_value())
      value.set_name(declared_name(value.name()));
  }
}

void restore_message_names(pb::DescriptorProto& message) {
  for (pb::FieldDescriptorProto& field : *message.mutable_field())
    field.set_name(declared_name(field.name()));
  restore_enum_names(message);
  for (pb::DescriptorProto& nested : *message.mutable_nested_type()) restore_message_names(nested);
}

}  // namespace

StrippedProto without_options(std::string_view text, DroppedOptions which) {
  return OptionStripper(text, which).run();
}

void separate_names(pb::FileDescriptorProto& file) {
  NameSeparator separator;
  separator.visit(*file.mutable_enum_type());
  for (pb::DescriptorProto& message : *file.mutable_message_type()) separator.visit(message);
}

void restore_names(pb::FileDescriptorProto& file) {
  restore_enum_names(file);
  for (pb::DescriptorProto& message : *file.mutable_message_type()) restore_message_names(message);
}

std::string declared_name(std::string_view text) {
  std::string result;
  for (size_t at = text.find(kNameSuffix); at != std::string_view::npos; at = text.find(kNameSuffix)) {
    const size_t end = text.find('_', at + kNameSuffix.size());
    if (end == std::string_view::npos) break;
    result += text.substr(0, at);
    text.remove_prefix(end + 1);
  }
  return result.append(text);
}

}  // namespace strom::registry

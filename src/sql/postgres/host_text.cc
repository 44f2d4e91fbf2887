// The host functions for text: quoting, format(), and regular expressions in the syntax of RE2.
#include <algorithm>

#include "base/parse_integer.h"
#include "base/strings.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/parser.h"

namespace strom::sql::postgres {

namespace {

constexpr std::string_view kRegexCharacters = "\\^$.|?*+()[]{}";

// Returns the index after the bracket expression that opens at `at`.
size_t after_brackets(std::string_view pattern, size_t at) {
  at += pattern.substr(at).starts_with("[^") ? 2 : 1;
  for (bool first = true; at < pattern.size() && (first || pattern[at] != ']'); first = false) {
    const size_t class_end =
        pattern.substr(at).starts_with("[:") ? pattern.find(":]", at) : std::string_view::npos;
    at = class_end != std::string_view::npos ? class_end + 2 : at + (pattern[at] == '\\' ? 2 : 1);
  }
  return std::min(at + 1, pattern.size());
}

void append_literally(std::string& regex, char c) {
  regex.append(kRegexCharacters.contains(c) ? "\\" : "").push_back(c);
}

std::string_view regex_escape(char letter) {
  switch (letter) {
    case 'y':
    case 'm':
    case 'M':
      return "\\b";
    case 'Y':
      return "\\B";
    case 'b':
      return "\\x08";
    case 'B':
      return "\\\\";
    case 'Z':
      return "\\z";
    case 'w':
      return "[\\pL\\pN_]";
    case 'W':
      return "[^\\pL\\pN_]";
    default:
      return "";
  }
}

// RE2's classes have only ASCII letters, and it has another escape for a code point.
std::string with_unicode_classes(std::string_view part) {
  constexpr std::pair<std::string_view, std::string_view> kClasses[] = {
      {"[:alpha:]", "\\pL"},
      {"[:alnum:]", "\\pL\\pN"},
      {"[:upper:]", "\\p{Lu}"},
      {"[:lower:]", "\\p{Ll}"},
      {"[:graph:]", "\\pL\\pM\\pN\\pP\\pS"},
      {"[:print:]", "\\pL\\pM\\pN\\pP\\pS\\p{Zs}"},
      {"\\w", "\\pL\\pN_"},
      {"\\\\", "\\\\"}};
  std::string regex;
  while (!part.empty()) {
    const auto* known =
        std::ranges::find_if(kClasses, [&](const auto& own) { return part.starts_with(own.first); });
    const bool is_known = known != std::end(kClasses);
    const bool is_code = part.starts_with("\\u") && part.size() >= 6;
    regex += is_code ? fmt::format("\\x{{{}}}", part.substr(2, 4))
                     : std::string(is_known ? known->second : part.substr(0, 1));
    part.remove_prefix(is_code ? 6 : is_known ? known->first.size() : 1);
  }
  return regex;
}

// In PostgreSQL, a dot also matches a line break unless a flag says otherwise.
HostResult regex_for_re2(HostArguments arguments) {
  const std::string_view pattern = *arguments[0];
  const std::string_view flags = *arguments[1];
  if (const size_t other = flags.find_first_not_of("gicnmsq"); other != std::string_view::npos)
    return raised("0A000", "a regular expression can have only the flags g, i, c, n, m, s and q");
  const bool by_line = flags.find_first_of("nm") != std::string_view::npos;
  std::string regex = fmt::format("(?{}{})", by_line ? 'm' : 's', flags.contains('i') ? "i" : "");
  for (size_t at = 0; at < pattern.size();) {
    const bool is_escape = pattern[at] == '\\' && at + 1 < pattern.size();
    if (flags.contains('q')) {
      append_literally(regex, pattern[at++]);
      continue;
    }
    const size_t end = pattern[at] == '[' ? after_brackets(pattern, at)
                                          : at + (!is_escape               ? 1
                                                  : pattern[at + 1] == 'u' ? 6
                                                                           : 2);
    const std::string_view other = is_escape ? regex_escape(pattern[at + 1]) : "";
    regex += other.empty() ? with_unicode_classes(pattern.substr(at, end - at)) : std::string(other);
    at = end;
  }
  return host_value(std::move(regex));
}

HostResult regex_of_similar(HostArguments arguments) {
  const std::string_view pattern = *arguments[0];
  const std::string_view escape = *arguments[1];
  std::string regex = "(?s)(?:";
  for (size_t at = 0; at < pattern.size(); ++at) {
    const char c = pattern[at];
    if (!escape.empty() && pattern.substr(at).starts_with(escape) && at + escape.size() < pattern.size()) {
      at += escape.size();
      if (std::string_view("dDsSwW").contains(pattern[at])) regex += '\\';
      append_literally(regex, pattern[at]);
    } else if (c == '[') {
      const size_t end = after_brackets(pattern, at);
      regex += pattern.substr(at, end - at);
      at = end - 1;
    } else if (c == '%' || c == '_') {
      regex += c == '%' ? ".*" : ".";
    } else {
      regex.append(std::string_view("\\.^$").contains(c) ? "\\" : "").push_back(c);
    }
  }
  return host_value(regex + ")");
}

HostResult replacement_for_re2(HostArguments arguments) {
  const std::string_view text = *arguments[0];
  std::string replacement;
  for (size_t at = 0; at < text.size(); ++at) {
    replacement += text[at];
    if (text[at] != '\\') continue;
    const bool is_escape = at + 1 < text.size() && std::string_view("123456789&\\").contains(text[at + 1]);
    const char next = is_escape ? text[++at] : '\\';
    replacement += next == '&' ? '0' : next;
  }
  return host_value(std::move(replacement));
}

// The arguments are the text in lower and in upper case.
HostResult with_initial_capitals(HostArguments arguments) {
  std::string_view lower = *arguments[0];
  std::string_view upper = *arguments[1];
  std::string text;
  for (bool in_word = false; !lower.empty();) {
    const std::string_view small = lower.substr(0, std::max<size_t>(first_character(lower).size, 1));
    const std::string_view capital = upper.substr(0, first_character(upper).size);
    text += in_word ? small : capital;
    in_word = small != capital || small == "ß" || (small.front() >= '0' && small.front() <= '9') ||
              first_character(lower).code >= 0x3040;
    lower.remove_prefix(small.size());
    upper.remove_prefix(capital.size());
  }
  return host_value(std::move(text));
}

// DuckDB would keep the characters of a grapheme in their order.
HostResult reversed_text(HostArguments arguments) {
  std::string_view rest = *arguments[0];
  std::string text(rest.size(), ' ');
  while (!rest.empty()) {
    const std::string_view character = rest.substr(0, std::max<size_t>(first_character(rest).size, 1));
    rest.remove_prefix(character.size());
    text.replace(rest.size(), character.size(), character);
  }
  return host_value(std::move(text));
}

std::string doubled_within(std::string_view text, char quote, std::string_view doubled) {
  std::string quoted(1, quote);
  for (const char c : text) quoted.append(doubled.contains(c) ? 2 : 1, c);
  return quoted + quote;
}

std::string postgres_literal(std::string_view text) {
  return (text.contains('\\') ? "E" : "") + doubled_within(text, '\'', "'\\");
}

HostResult quoted_literal(HostArguments arguments) { return host_value(postgres_literal(*arguments[0])); }

HostResult record_field(HostArguments arguments) {
  const std::string_view text = *arguments[0];
  const bool is_plain = !text.empty() && text.find_first_of("(),\"\\ \t\n\r") == std::string_view::npos;
  return host_value(is_plain ? std::string(text) : doubled_within(text, '"', "\"\\"));
}

Result<std::string> formatted_argument(char kind, const std::optional<std::string_view>& value) {
  if (kind == 's') return std::string(value.value_or(""));
  if (kind == 'L') return value ? postgres_literal(*value) : "NULL";
  if (kind != 'I')
    return raised("22023", "unrecognized format() type specifier; valid ones: %s, %I, %L and %%");
  if (!value) return raised("22004", "null values cannot be formatted as an SQL identifier");
  const bool is_plain =
      !value->empty() && value->front() > '9' && !lists_word(kReservedWords, *value) && *value != "user" &&
      value->find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
  return is_plain ? std::string(*value) : quoted_name(*value);
}

// A specifier is %[position$][-][width]kind.
HostResult formatted_text(HostArguments arguments) {
  if (!arguments[0]) return std::optional<std::string>();
  std::string_view rest = *arguments[0];
  const auto take = [&](char c) { return rest.starts_with(c) && (rest.remove_prefix(1), true); };
  const auto take_number = [&] {
    const std::string_view digits = rest.substr(0, std::min<size_t>(rest.find_first_not_of("0123456789"), 6));
    rest.remove_prefix(digits.size());
    return parse_integer<size_t>(digits).value_or(0);
  };
  std::string text;
  for (size_t index = 0; !rest.empty();) {
    const char first = rest.front();
    rest.remove_prefix(1);
    if (first != '%' || take('%')) {
      text += first;
      continue;
    }
    size_t width = take_number();
    index = take('$') ? std::exchange(width, 0) : index + 1;
    const bool pads_right = take('-');
    if (width == 0) width = take_number();
    if (index == 0 || index >= arguments.size()) return raised("22023", "too few arguments for format()");
    const std::string value =
        STROM_TRY(formatted_argument(rest.empty() ? ' ' : rest.front(), arguments[index]));
    rest.remove_prefix(1);
    const std::string padding(width - std::min(width, count_characters(value)), ' ');
    text += pads_right ? value + padding : padding + value;
    if (text.size() > kMaxTranslationBytes) return raised("54000", "the result of format() is too long");
  }
  return host_value(std::move(text));
}

constexpr HostFunction kTextFunctions[] = {
    {"regex", 2, regex_for_re2},
    {"similar", 2, regex_of_similar},
    {"replacement", 1, replacement_for_re2},
    {"initcap", 2, with_initial_capitals},
    {"quote_literal", 1, quoted_literal},
    {"record_field", 1, record_field},
    {"reverse", 1, reversed_text},
    {"format", 1, formatted_text, true},
};

}  // namespace

std::span<const HostFunction> host_text_functions() { return kTextFunctions; }

int regex_groups(std::string_view pattern) {
  int groups = 0;
  for (size_t at = 0; at < pattern.size();) {
    if (pattern[at] == '(' && !pattern.substr(at).starts_with("(?")) ++groups;
    at = pattern[at] == '[' ? after_brackets(pattern, at) : at + (pattern[at] == '\\' ? 2 : 1);
  }
  return groups;
}

}  // namespace strom::sql::postgres

// Reads configuration files, as editors on any platform save them.
#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/options.h"
#include "base/options_dynamic.h"

namespace strom {
namespace {

constexpr size_t kMaxConfigBytes = 1 << 20;
constexpr size_t kMaxExcerptBytes = 200;

// Removes and returns the first line, which ends with LF, CR LF or CR.
std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<size_t>(text.size(), 1));
  return line;
}

std::string_view without_comment(std::string_view text) { return trim(text.substr(0, text.find('#'))); }

// `text` is the trimmed rest of a line. Nothing if its quotes are unbalanced or need escapes.
std::optional<std::string_view> config_value(std::string_view text) {
  if (!text.starts_with('"') && !text.starts_with('\'')) return without_comment(text);
  const size_t closing = text.find(text.front(), 1);
  if (closing == std::string_view::npos || !without_comment(text.substr(closing + 1)).empty())
    return std::nullopt;
  const std::string_view value = text.substr(1, closing - 1);
  if (text.front() == '"' && value.contains('\\')) return std::nullopt;
  return value;
}

// Whether the line is `key:`. In `key: #text`, the comment is more likely a password that needs quotes.
bool lacks_value(std::string_view line) {
  const std::string_view content = without_comment(line);
  const std::string_view comment = trim(line.substr(content.size()));
  return content.find(':') == content.size() - 1 && (comment.size() <= 1 || comment[1] == ' ');
}

Result<OptionSetting> parse_config_line(std::string_view line, std::string origin) {
  const std::string_view content = without_comment(line);
  const auto malformed = [&](std::string_view expected) {
    return make_error(ErrorCode::kInvalidConfig, "{}: expected {}, found '{}'", origin, expected,
                      without_secret(content).substr(0, kMaxExcerptBytes));
  };
  const size_t colon =
      lacks_value(line) ? content.size() - 1 : std::min(content.find(": "), content.find(":\t"));
  if (colon == 0 || colon == std::string_view::npos)
    return malformed("'key: value' with a space after the colon");
  const auto key = config_value(trim(line.substr(0, colon)));
  const auto value = config_value(trim(line.substr(colon + 1)));
  if (!key || !value) return malformed("a closing quote at the end of the value, and no escapes");
  if (value->starts_with('[') && value->ends_with(']'))
    return malformed("a comma-separated list without brackets");
  if (value->starts_with("~/")) return malformed("a path without '~', which is not expanded");
  if (std::ranges::any_of(*key, [](unsigned char c) { return c < ' ' || c > '~'; }))
    return malformed("a key of printable ASCII characters");
  return OptionSetting{std::string(*key), std::string(*value), std::move(origin)};
}

}  // namespace

Result<std::vector<OptionSetting>> parse_option_lines(std::string_view text, std::string_view name) {
  if (text.contains('\0')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{}: expected UTF-8 text, found UTF-16 or binary data; save the file as UTF-8", name);
  }
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::vector<OptionSetting> settings;
  size_t section_indent = std::string_view::npos;  // of the previous setting, if it had no value
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view indented = take_line(text);
    const std::string_view line = trim(indented);
    const std::string_view content = without_comment(line);
    if (content.empty() || content == "---" || content == "...") continue;
    const size_t indent = indented.find_first_not_of(" \t");
    if (indent > section_indent) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{}: expected 'key: value' with the full key, found the section '{}:'; nested keys "
                        "are not supported",
                        settings.back().origin, settings.back().key);
    }
    section_indent = lacks_value(line) ? indent : std::string_view::npos;
    settings.push_back(STROM_TRY(parse_config_line(line, fmt::format("{}:{}", name, number))));
  }
  return settings;
}

Result<std::vector<OptionSetting>> read_option_file(const std::string& path) {
  std::error_code ignored;
  std::ifstream file(path, std::ios::binary);
  if (!file || std::filesystem::is_directory(path, ignored)) {
    return make_error(ErrorCode::kInvalidConfig, "failed to read configuration file {}", path);
  }
  std::string text;
  for (char c = 0; text.size() <= kMaxConfigBytes && file.get(c);) text += c;
  if (text.size() > kMaxConfigBytes) {
    return make_error(ErrorCode::kInvalidConfig, "configuration file {} exceeds the limit of {} bytes", path,
                      kMaxConfigBytes);
  }
  return parse_option_lines(text, path);
}

}  // namespace strom

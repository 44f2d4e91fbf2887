#include "auth/jaas.h"

#include <algorithm>

#include "base/options_value.h"

namespace strom::auth {
namespace {

class JaasScanner {
 public:
  explicit JaasScanner(std::string_view text) : text_(text) {}

  bool at_end() {
    skip_space();
    return at_ == text_.size();
  }

  bool take(char expected) {
    if (at_end() || text_[at_] != expected) return false;
    ++at_;
    return true;
  }

  // A bare word or a quoted string.
  Result<std::string> word(std::string_view what) {
    if (take('"')) return quoted('"');
    if (take('\'')) return quoted('\'');
    const size_t start = at_;
    at_ = std::min(text_.find_first_of(" \t\r\n=;\"'", at_), text_.size());
    if (at_ == start) return expected(what);
    return std::string(text_.substr(start, at_ - start));
  }

  Error expected(std::string_view what) const {
    return make_error(ErrorCode::kInvalidConfig, "invalid JAAS entry: expected {} at position {}", what,
                      at_ + 1);
  }

 private:
  void skip_space() { at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size()); }

  Result<std::string> quoted(char quote) {
    std::string value;
    while (at_ < text_.size() && text_[at_] != quote) {
      char c = text_[at_++];
      if (c == '\\' && at_ < text_.size()) {
        constexpr std::string_view kLetters = "abfnrtv";
        constexpr std::string_view kControls = "\a\b\f\n\r\t\v";
        c = text_[at_++];
        if (kLetters.contains(c)) c = kControls[kLetters.find(c)];
      }
      value += c;
    }
    if (at_ == text_.size()) return expected("a closing quote");
    ++at_;
    return value;
  }

  std::string_view text_;
  size_t at_ = 0;
};

}  // namespace

Result<std::map<std::string, std::string>> parse_jaas(std::string_view text) {
  JaasScanner scanner(text);
  const std::string module = STROM_TRY(scanner.word("a login module"));
  if (!module.ends_with("PlainLoginModule") && !module.ends_with("ScramLoginModule")) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "the JAAS login module is not supported; expected a PlainLoginModule (Kerberos, OAuth and "
        "Java plug-ins are not available)");
  }
  constexpr std::string_view kFlags = "required, requisite, sufficient or optional";
  const std::string flag = to_lower(STROM_TRY(scanner.word(kFlags)));
  if (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional") {
    return scanner.expected(kFlags);
  }
  std::map<std::string, std::string> options;
  while (!scanner.take(';')) {
    std::string key = STROM_TRY(scanner.word("an option or ';'"));
    if (!scanner.take('=')) return scanner.expected("'='");
    options[std::move(key)] = STROM_TRY(scanner.word("a value"));
  }
  if (!scanner.at_end()) return scanner.expected("the end of the single entry");
  return options;
}

}  // namespace strom::auth

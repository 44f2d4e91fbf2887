// to_char() for numbers, and to_number().
#include <algorithm>

#include "base/strings.h"
#include "pgwire/numbers.h"
#include "sql/postgres/host_functions.h"
#include "sql/postgres/patterns.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

// The digit of each 9 and 0 of the pattern. A blank is a leading zero, and a NUL is a trailing one to leave
// out.
std::string shown_digits(const NumberPattern& pattern, std::string_view number) {
  std::string kinds;
  for (const NumberPattern::Part& part : pattern.parts) {
    if (part.kind == '9' || part.kind == '0') kinds += part.kind;
  }
  std::string_view whole = number.substr(0, number.find('.'));
  const std::string_view fraction = number.substr(std::min(whole.size() + 1, number.size()));
  const bool is_zero = whole == "0";
  if (is_zero && !fraction.empty() && pattern.whole_digits > 0) whole = "";
  if (whole.size() > pattern.whole_digits) return std::string(kinds.size(), '#');
  std::string digits = std::string(pattern.whole_digits - whole.size(), ' ').append(whole).append(fraction);
  for (size_t i = kinds.find('0'); i < pattern.whole_digits && digits[i] == ' '; ++i) digits[i] = '0';
  for (size_t i = digits.size();
       pattern.is_compact && i > pattern.whole_digits && digits[i - 1] == '0' && kinds[i - 1] == '9'; --i)
    digits[i - 1] = '\0';
  // Without any other digit, the zero before the point stays.
  if (is_zero && !fraction.empty() && pattern.whole_digits > 0 && digits[pattern.whole_digits] == '\0')
    digits[pattern.whole_digits - 1] = '0';
  return digits;
}

}  // namespace

Result<NumberPattern> NumberPattern::parse(std::string_view pattern) {
  NumberPattern parsed;
  bool has_point = false;
  while (!pattern.empty()) {
    const std::string pair = to_upper(pattern.substr(0, 2));
    const char first = pair.front();
    size_t used = lists_word("FM MI SG", pair) ? 2 : 1;
    if (lists_word("PR PL RN TH EE", pair) || first == 'V')
      return raised("0A000",
                    "a pattern for numbers can have 9, 0, a point, commas, D, G, L, S, MI, SG, FM and text");
    if (pair == "FM") {
      parsed.is_compact = true;
    } else if (used == 2) {
      parsed.parts.push_back({pair == "MI" ? 'M' : 'G'});
    } else if (first == '"') {
      parsed.parts.push_back({'"'});
      for (; used < pattern.size() && pattern[used] != '"'; ++used)
        parsed.parts.back().text +=
            pattern[pattern[used] == '\\' && used + 1 < pattern.size() ? ++used : used];
      used = std::min(used + 1, pattern.size());
    } else if (pair == "\\\"") {
      parsed.parts.push_back({'"', "\""});
      used = 2;
    } else if (std::string_view("90.,DGS").contains(first)) {
      const char kind = first == 'D' ? '.' : first == 'G' ? ',' : first;
      if (kind == '.' && std::exchange(has_point, true)) return raised("42601", "multiple decimal points");
      if (kind == '9' || kind == '0') ++(has_point ? parsed.fraction_digits : parsed.whole_digits);
      parsed.parts.push_back({kind});
    } else {
      parsed.parts.push_back({'"', std::string(first == 'L' ? " " : pattern.substr(0, 1))});
    }
    pattern.remove_prefix(used);
  }
  parsed.limit_fraction(parsed.fraction_digits);
  return parsed;
}

void NumberPattern::limit_fraction(size_t digits) {
  fraction_digits = std::min(fraction_digits, digits);
  size_t seen = 0;
  std::erase_if(parts, [&](const Part& part) {
    const bool is_digit = part.kind == '9' || part.kind == '0';
    return is_digit ? ++seen > whole_digits + fraction_digits : part.kind == '.' && fraction_digits == 0;
  });
}

std::string NumberPattern::format(std::string_view number) const {
  const bool negative = number.starts_with('-');
  const std::string digits = shown_digits(*this, number.substr(negative ? 1 : 0));
  const auto is_sign = [](const Part& part) {
    return part.kind == 'S' || part.kind == 'M' || part.kind == 'G';
  };
  const std::string_view blank = is_compact ? "" : " ";
  // This sign goes right before the first digit.
  std::string sign(std::ranges::any_of(parts, is_sign) ? "" : negative ? "-" : blank);
  std::string text;
  size_t next = 0;
  bool has_started = false;
  for (const Part& part : parts) {
    const bool is_digit = part.kind == '9' || part.kind == '0';
    const char shown = is_digit ? digits[next++] : part.kind;
    if (part.kind == '"') {
      text += part.text;
    } else if (is_sign(part)) {
      (part.kind == 'S' && next == 0 ? sign : text) += negative ? "-" : part.kind == 'M' ? blank : "+";
    } else if (shown == ' ' || (shown == ',' && !has_started)) {
      text += blank;
    } else if (shown != '\0') {
      text.append(std::exchange(sign, "")).push_back(shown);
      has_started = true;
    }
  }
  return text;
}

Result<std::string> NumberPattern::scan(std::string_view text) const {
  std::string number = text.contains('-') ? "-" : "";
  size_t wanted = whole_digits;
  for (const char c : text) {
    if (c == '.' && fraction_digits == 0) break;
    if (c == '.') {
      wanted = fraction_digits;
      number += c;
    } else if (c >= '0' && c <= '9' && wanted > 0) {
      --wanted;
      number += c;
    } else if (c >= '0' && c <= '9' && !number.contains('.')) {
      return raised("22003", "numeric field overflow: the number has more digits than the pattern");
    }
  }
  return pgwire::canonical_numeric(number);
}

}  // namespace strom::sql::postgres

#include "model/text_fold.h"

#include <algorithm>
#include <array>
#include <unordered_map>

#include "base/strings.h"
#include "model/text_fold_tables.h"

namespace strom::model {

namespace {

using BaseLetters = std::unordered_map<char32_t, char32_t>;

BaseLetters base_letters_of(std::u32string_view words) {
  BaseLetters bases;
  for (size_t first = 0, at = 1; at < words.size(); ++at) {
    if (words[at] == U' ') first = ++at;
    if (at > first) bases[words[at]] = words[first];
  }
  return bases;
}

char32_t lower_case_of(char32_t code) {
  const auto* run = std::ranges::lower_bound(kLowerCaseRuns, code, {}, &LowerCaseRun::last);
  if (run == std::end(kLowerCaseRuns) || code < run->first || (code - run->first) % run->step != 0)
    return code;
  return static_cast<char32_t>(static_cast<int32_t>(code) + run->delta);
}

char32_t base_letter_of(char32_t code, Fold fold) {
  static const BaseLetters kAccented = base_letters_of(kAccentedLetters);
  static const BaseLetters kStroked = base_letters_of(kStrokedLetters);
  if (const auto found = kAccented.find(code); found != kAccented.end()) code = found->second;
  const auto found = fold == Fold::kMarks ? kStroked.find(code) : kStroked.end();
  return found != kStroked.end() ? found->second : code;
}

// These are the combining marks of letters and symbols, and the variation selectors that follow an emoji.
bool is_ignored_mark(char32_t code) {
  return (code >= 0x300 && code <= 0x362) || (code >= 0x20d0 && code <= 0x20f0) ||
         (code >= 0xfe00 && code <= 0xfe0f) || (code >= 0xfe20 && code <= 0xfe26);
}

// The Unicode Collation Algorithm puts blanks and punctuation before digits, and those before letters.
std::string with_unicode_order(std::string folded) {
  static constexpr auto kRanks = [] {
    constexpr std::string_view kOrder =
        "\t\n\v\f\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz";
    std::array<char, 128> ranks{};
    ranks.fill('\2');
    for (size_t i = 0; i < kOrder.size(); ++i)
      ranks[static_cast<uint8_t>(kOrder[i])] = static_cast<char>(3 + i);
    return ranks;
  }();
  for (char& c : folded) {
    if (static_cast<uint8_t>(c) < kRanks.size()) c = kRanks[static_cast<uint8_t>(c)];
  }
  return folded;
}

}  // namespace

std::string fold_text(std::string_view text, Fold fold) {
  if (fold == Fold::kNone) return std::string(text);
  std::string folded;
  folded.reserve(text.size());
  while (!text.empty()) {
    const bool is_ascii = static_cast<uint8_t>(text.front()) < 0x80;
    const Utf8Character character =
        is_ascii || fold == Fold::kAsciiCase ? Utf8Character() : first_character(text);
    if (character.size == 0) {
      folded += ascii_lower(text.front());
    } else if (fold < Fold::kMarks || !is_ignored_mark(character.code)) {
      const char32_t lower = lower_case_of(character.code);
      append_utf8(folded, fold == Fold::kCase ? lower : base_letter_of(lower, fold));
    }
    text.remove_prefix(std::max<size_t>(character.size, 1));
  }
  return folded;
}

Collation Collation::named(std::string_view name) {
  if (name.empty()) return {};
  if (name == kCitext || name == kAsciiCitext) return {name == kCitext ? Fold::kCase : Fold::kAsciiCase};
  if (name == kIcuCaseSensitive) return {.is_inherited = true, .is_approximate = true};
  if (!name.ends_with("_ci")) return {.is_inherited = true};
  std::string rules(name.substr(name.find('_') + 1));
  if (const size_t at = rules.find("nopad_"); at != std::string::npos) rules.erase(at, 6);
  const bool is_unicode = rules.contains("0900") || rules.contains("uca1400") || rules.starts_with("unicode");
  if (is_unicode) {
    const bool is_root =
        rules.starts_with("0900_a") || rules.starts_with("uca1400_a") || rules.starts_with("unicode");
    // Version 4 of the algorithm has letters with a stroke as letters of their own.
    const Fold without_accents = rules == "unicode_ci" ? Fold::kAccents : Fold::kMarks;
    return {rules.ends_with("_as_ci") ? Fold::kCase : without_accents, Order::kUnicode, true, !is_root};
  }
  const bool is_general = rules == "general_ci" || rules == "general_mysql500_ci";
  if (name.starts_with("utf") || name.starts_with("ucs"))
    return {Fold::kAccents, Order::kUpperCase, true, !is_general};
  return {is_general ? Fold::kCase : Fold::kAccents, Order::kUpperCase, true, !is_general};
}

std::string Collation::sort_key(std::string_view text) const {
  if (order == Order::kCodePoints) return fold_text(text, fold);
  if (order == Order::kUpperCase) return to_upper(fold_text(text, fold));
  const Fold letters = std::max(fold, Fold::kAccents);
  std::string key = with_unicode_order(fold_text(text, fold == Fold::kAccents ? letters : Fold::kMarks));
  // Accents only break ties.
  return fold == letters ? key : key + '\1' + fold_text(text, fold);
}

}  // namespace strom::model

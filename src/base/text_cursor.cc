#include "base/text_cursor.h"

#include "base/strings.h"

namespace strom {
namespace {

constexpr std::string_view kSpaces = " \t\n\r";

bool is_word(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
         static_cast<unsigned char>(c) >= 0x80;
}

}  // namespace

bool same_word(std::string_view a, std::string_view b) { return equal_ignoring_case(a, b); }

void TextCursor::skip_spaces() {
  while (!at_end() && kSpaces.contains(text_[at_])) ++at_;
}

bool TextCursor::take(char c) {
  if (!next_is(c)) return false;
  ++at_;
  skip_spaces();
  return true;
}

std::string_view TextCursor::word() {
  const size_t begin = at_;
  while (!at_end() && is_word(text_[at_])) ++at_;
  const std::string_view found = text_.substr(begin, at_ - begin);
  skip_spaces();
  return found;
}

bool TextCursor::take_word(std::string_view wanted) {
  const size_t begin = at_;
  if (same_word(word(), wanted)) return true;
  at_ = begin;
  return false;
}

std::string_view TextCursor::until(std::string_view marks) {
  const size_t begin = at_;
  while (!at_end() && !kSpaces.contains(text_[at_]) && !marks.contains(text_[at_])) ++at_;
  const std::string_view found = text_.substr(begin, at_ - begin);
  skip_spaces();
  return found;
}

std::optional<std::string> TextCursor::quoted() {
  const char quote = text_[at_];
  std::string result;
  for (++at_; !at_end(); ++at_) {
    if (text_[at_] == quote) {
      ++at_;
      if (!next_is(quote)) {
        skip_spaces();
        return result;
      }
    }
    result += text_[at_];
  }
  return std::nullopt;
}

}  // namespace strom

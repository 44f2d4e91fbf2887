#include "sql/rewrite/text_edits.h"

#include "base/check.h"
#include "sql/query_errors.h"

namespace strom::sql {

std::string_view TextEdits::text_of(TokenRange range) const {
  if (range.empty()) return {};
  return text_.substr(begin_of(range.begin), end_of(range.end - 1) - begin_of(range.begin));
}

void TextEdits::replace(TokenRange range, std::string text) {
  STROM_CHECK(range.begin < range.end, "an edit replaces no token");
  edits_.emplace(std::pair(begin_of(range.begin), end_of(range.end - 1)), std::move(text));
}

void TextEdits::insert_before(size_t token, std::string text) {
  edits_.emplace(std::pair(begin_of(token), begin_of(token)), std::move(text));
}

void TextEdits::insert_after(size_t token, std::string text) {
  edits_.emplace(std::pair(end_of(token), end_of(token)), std::move(text));
}

Result<std::string> TextEdits::apply() && {
  std::string edited;
  size_t copied = 0;
  for (const auto& [bytes, text] : edits_) {
    const auto [begin, end] = bytes;
    if (begin < copied)
      return make_error(kQueryInvalid, "unsupported syntax at byte {} of the statement", begin);
    // The spaces keep the new text from joining a neighbouring token.
    edited.append(text_.substr(copied, begin - copied)).append(" ").append(text).append(" ");
    copied = end;
  }
  return edited.append(text_.substr(copied));
}

}  // namespace strom::sql

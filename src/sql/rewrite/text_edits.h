// TextEdits: changes to a statement, addressed by its tokens. Whatever is not changed stays as it was
// written, comments included. Pure; any thread.
#pragma once

#include <map>
#include <string>

#include "sql/rewrite/outline.h"

namespace strom::sql {

class TextEdits {
 public:
  // The tokens point into the text, and both outlive the edits.
  TextEdits(std::string_view text, const SqlTokens& tokens) : text_(text), tokens_(tokens) {}

  const SqlTokens& tokens() const { return tokens_; }
  std::string_view text_of(TokenRange range) const;

  // The range is not empty.
  void replace(TokenRange range, std::string text);
  // Texts for one place appear in the order of the calls.
  void insert_before(size_t token, std::string text);
  void insert_after(size_t token, std::string text);

  // kQueryInvalid if edits overlap, which a statement with a syntax error can cause.
  Result<std::string> apply() &&;

 private:
  size_t begin_of(size_t token) const {
    return static_cast<size_t>(tokens_.at(token).text.data() - text_.data());
  }
  size_t end_of(size_t token) const { return begin_of(token) + tokens_[token].text.size(); }

  std::string_view text_;
  const SqlTokens& tokens_;
  // The key is the first byte and the end of the replaced text.
  std::multimap<std::pair<size_t, size_t>, std::string> edits_;
};

}  // namespace strom::sql

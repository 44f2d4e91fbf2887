#include "completion.h"

#include <algorithm>
#include <span>

#include "base/display_text.h"
#include "base/strings.h"
#include "sql/sql_tokens.h"
#include "text/sql_cursor.h"

namespace strom::app {

namespace {

using NameList = CompletionNames::List;
using text::Lexeme;

constexpr size_t kMaxCompletedTables = 16;
constexpr std::string_view kBeforeTable =
    "from join into update table describe summarize truncate pivot unpivot";
constexpr std::string_view kEndOfTables = "select where group having order limit set values qualify window";
constexpr std::string_view kStatementKeywords =
    "alter attach begin call comment commit copy create delete describe drop explain from insert pivot "
    "rollback select set show summarize truncate undrop unpivot update use values with";
// These are offered before the hundreds of other keywords and functions.
constexpr std::string_view kCommonKeywords =
    "all and as between by case databases desc distinct else end except exists from group having inner into "
    "is join left like limit not null offset on or order partition primary select set table tables then "
    "timestamp union using values version when where";

struct NamedTable {
  std::string database;
  std::string table;
  std::string alias;
};

NameList split_keywords(std::string_view keywords) {
  NameList list;
  for (const std::string_view word : split(keywords, ' ')) list.emplace_back(word);
  return list;
}

// Whether a table's name is expected after these words.
bool expects_table(std::span<const Lexeme> before) {
  if (before.empty() || !before.back().is_any_of(","))
    return !before.empty() && before.back().is_any_of(kBeforeTable);
  int depth = 0;
  for (auto word = before.rbegin(); word != before.rend() && depth >= 0; ++word) {
    depth += (word->is_any_of(")") ? 1 : 0) - (word->is_any_of("(") ? 1 : 0);
    if (depth == 0 && word->is_any_of("from")) return true;
    if (depth == 0 && word->is_any_of(kEndOfTables)) break;
  }
  return false;
}

std::vector<NamedTable> named_tables(std::span<const Lexeme> words) {
  std::vector<NamedTable> tables;
  for (size_t i = 0; i < words.size() && tables.size() < kMaxCompletedTables; ++i) {
    if (!words[i].is_name() || !expects_table(words.first(i))) continue;
    NamedTable found{.table = words[i].unquoted()};
    for (; i + 2 < words.size() && words[i + 1].is_any_of(".") && words[i + 2].is_name(); i += 2)
      found.database = std::exchange(found.table, words[i + 2].unquoted());
    const size_t alias = i + 1 < words.size() && words[i + 1].is_any_of("as") ? i + 2 : i + 1;
    if (alias < words.size() && words[alias].is_name()) found.alias = words[alias].unquoted();
    tables.push_back(std::move(found));
  }
  return tables;
}

// The words of the statement that has the cursor, without comments.
std::vector<Lexeme> statement_words(std::string_view text, size_t cursor) {
  std::vector<Lexeme> words;
  for (const Lexeme& word : text::shell_lexemes(text)) {
    if (word.is_any_of(";") && word.text.data() >= text.data() + cursor) break;
    if (word.is_any_of(";")) {
      words.clear();
    } else if (word.kind != Lexeme::Kind::kComment) {
      words.push_back(word);
    }
  }
  return words;
}

class Completer {
 public:
  Completer(const CompletionNames& names, const Lexeme& typed)
      : names_(names), typed_(typed.unquoted()), quoted_(typed.kind == Lexeme::Kind::kQuotedName) {}

  // `before` are the statement's words before the typed one.
  NameList find(std::span<const Lexeme> before, const std::vector<NamedTable>& tables) {
    if (before.empty()) {
      add_keywords(split_keywords(kStatementKeywords));
    } else if (before.size() >= 2 && before.back().is_any_of(".")) {
      add_members(before.first(before.size() - 1), tables);
    } else if (before.back().is_any_of("use database schema") ||
               (before.size() == 3 && before[1].is_any_of("tables"))) {
      add_names(names_.databases());
    } else if (expects_table(before)) {
      add_names(names_.tables(""));
      add_names(names_.databases(), ".");
      if (found_.empty() && !typed_.empty()) add_functions();
    } else {
      add_expression_words(tables);
    }
    return std::move(found_);
  }

 private:
  void add_members(std::span<const Lexeme> before, const std::vector<NamedTable>& tables) {
    const std::string qualifier = before.back().unquoted();
    if (!expects_table(before.first(before.size() - 1))) {
      for (const NamedTable& table : tables) {
        if (equal_ignoring_case(table.alias, qualifier) || equal_ignoring_case(table.table, qualifier))
          add_names(names_.columns(table.database, table.table));
      }
    }
    if (found_.empty()) add_names(names_.tables(qualifier));
  }

  void add_expression_words(const std::vector<NamedTable>& tables) {
    for (const NamedTable& table : tables) add_names(names_.columns(table.database, table.table));
    if (typed_.empty()) return;
    add_keywords(split_keywords(kCommonKeywords));
    if (found_.empty()) add_names(names_.tables(""));
    if (!found_.empty()) return;
    add_functions();
    add_keywords(names_.keywords());
  }

  void add_names(const NameList& names, std::string_view suffix = "") {
    for (const std::string& name : complete_word(typed_, names).candidates) {
      const bool quoted = quoted_ || needs_quotes(name);
      found_.push_back((quoted ? sql::quoted_name(name) : name) + std::string(suffix));
    }
  }

  // A keyword is in lower case only if the user began it so.
  void add_keywords(const NameList& keywords) {
    if (quoted_) return;
    const bool lower = !typed_.empty() && typed_ == to_lower(typed_);
    for (const std::string& word : complete_word(typed_, keywords).candidates)
      found_.push_back(lower ? to_lower(word) : to_upper(word));
  }

  void add_functions() {
    if (quoted_) return;
    for (const std::string& name : complete_word(typed_, names_.functions()).candidates)
      found_.push_back(name + '(');
  }

  bool needs_quotes(const std::string& name) {
    const std::vector<Lexeme> words = text::shell_lexemes(name);
    if (words.size() != 1 || words[0].kind != Lexeme::Kind::kWord || words[0].text != name) return true;
    if (reserved_.empty()) reserved_ = names_.reserved_words();
    return (name[0] >= '0' && name[0] <= '9') ||
           std::ranges::find(reserved_, to_lower(name)) != reserved_.end();
  }

  const CompletionNames& names_;
  const std::string typed_;
  const bool quoted_;
  NameList reserved_;
  NameList found_;
};

void sort_candidates(NameList& candidates) {
  std::ranges::sort(candidates);
  candidates.erase(std::ranges::unique(candidates).begin(), candidates.end());
}

}  // namespace

Completion complete_sql(std::string_view text, size_t cursor, const CompletionNames& names) {
  const std::vector<Lexeme> typed_words = text::shell_lexemes(text.substr(0, cursor));
  Lexeme typed{.kind = Lexeme::Kind::kWord};
  if (!typed_words.empty() && typed_words.back().text.end() == text.begin() + cursor) {
    const Lexeme& last = typed_words.back();
    if (last.open || last.kind == Lexeme::Kind::kWord || last.text.starts_with("--")) typed = last;
  }
  const size_t begin = cursor - typed.text.size();
  Completion completion{.replaced_bytes = typed.text.size()};
  if (typed.is_name()) {
    // The typed word is left out, because its open quote would hide the rest of the statement.
    const std::string others = std::string(text.substr(0, begin)).append(" ").append(text.substr(cursor));
    const std::vector<Lexeme> words = statement_words(others, begin);
    const auto next = std::ranges::lower_bound(words, others.data() + begin, {},
                                               [](const Lexeme& word) { return word.text.data(); });
    completion.candidates = Completer(names, typed).find({words.begin(), next}, named_tables(words));
  } else if (typed.text.starts_with('\'')) {
    for (const std::string& path : complete_word("", names.files(typed.unquoted())).candidates) {
      completion.candidates.push_back(sql::string_literal(path));
      if (path.ends_with('/')) completion.candidates.back().pop_back();
    }
  }
  sort_candidates(completion.candidates);
  return completion;
}

Completion complete_word(std::string_view typed, const std::vector<std::string>& words) {
  Completion completion{.replaced_bytes = typed.size()};
  for (const std::string& word : words) {
    // Other users choose the names, so one with control characters never enters the editor.
    if (equal_ignoring_case(std::string_view(word).substr(0, typed.size()), typed) && printable(word) == word)
      completion.candidates.push_back(word);
  }
  sort_candidates(completion.candidates);
  return completion;
}

std::string common_prefix(const std::vector<std::string>& words) {
  std::string prefix = words.front();
  for (const std::string& word : words) {
    while (!equal_ignoring_case(std::string_view(word).substr(0, prefix.size()), prefix) || !is_utf8(prefix))
      prefix.pop_back();
  }
  return prefix;
}

}  // namespace strom::app

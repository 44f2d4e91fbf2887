#include "line_editor.h"

#include <algorithm>
#include <cwchar>

#include <fmt/format.h>
#include <histedit.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/strings.h"
#include "history_file.h"
#include "terminal_signals.h"
#include "terminal_text.h"
#include "text/sql_cursor.h"

namespace strom::app {

namespace {

constexpr size_t kMaxListedCompletions = 100;
// libedit's own commands can only be called through keys, so these otherwise unused sequences stand for them.
constexpr const char* kSubmitKeys = "\x18s";
constexpr const char* kOlderEntryKeys = "\x18p";
constexpr const char* kNewerEntryKeys = "\x18n";

// More input is already waiting only if it is pasted, and pasted text is taken as it is.
bool is_pasting() {
  int bytes = 0;
  return ::ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes > 0;
}

int character_count(std::string_view text) { return static_cast<int>(count_characters(text)); }

bool ends_in_quotes(std::string_view text) {
  const std::vector<text::Lexeme> words = text::shell_lexemes(text);
  return !words.empty() && words.back().open && words.back().kind != text::Lexeme::Kind::kComment;
}

// An upper bound of the screen rows that the text takes.
size_t screen_rows(std::string_view text, size_t columns) {
  return static_cast<size_t>(std::ranges::count(text, '\n')) + 1 + display_width(text) / columns;
}

// Returns the position in the line above or below that is in the cursor's column, if there is such a line.
std::optional<size_t> adjacent_position(std::wstring_view text, size_t cursor, size_t prompt_width, bool up) {
  const auto line_start = [&](size_t position) { return text.substr(0, position).rfind(L'\n') + 1; };
  const auto indent = [&](size_t start) { return start == 0 ? prompt_width : 0; };
  const size_t start = line_start(cursor);
  const size_t end = text.find(L'\n', cursor);
  if (up ? start == 0 : end == std::wstring_view::npos) return std::nullopt;
  const size_t target = up ? line_start(start - 1) : end + 1;
  const size_t column = std::max(cursor - start + indent(start), indent(target)) - indent(target);
  return std::min({target + column, text.find(L'\n', target), text.size()});
}

bool is_history_entry(History* entries, const std::string& text) {
  HistEvent event{};
  for (int end = ::history(entries, &event, H_FIRST); end == 0; end = ::history(entries, &event, H_NEXT)) {
    if (text == event.str) return true;
  }
  return false;
}

}  // namespace

LineEditor::LineEditor(Language language)
    : language_(std::move(language)),
      out_(::isatty(STDOUT_FILENO) == 1 ? stdout : stderr),
      history_(::history_init(), ::history_end),
      editor_(::el_init("strom", stdin, out_, stderr), ::el_end) {
  STROM_CHECK(history_ != nullptr && editor_ != nullptr, "out of memory for the line editor");
  HistEvent event{};
  ::history(history_.get(), &event, H_SETSIZE, static_cast<int>(kMaxHistoryEntries));
  ::history(history_.get(), &event, H_SETUNIQUE, 1);
  EditLine* editor = editor_.get();
  ::el_set(editor, EL_CLIENTDATA, this);
  ::el_set(editor, EL_EDITOR, "emacs");
  ::el_set(editor, EL_HIST, ::history, history_.get());
  ::el_set(editor, EL_PROMPT, +[](EditLine* e) { return of(e).prompt_.data(); });
  ::el_set(editor, EL_GETCFN, +[](EditLine* e, wchar_t* c) { return of(e).read_character(c); });
  ::el_source(editor, nullptr);  // ~/.editrc may replace the whole key map, so it comes first.
  bind_keys();
}

LineEditor& LineEditor::of(EditLine* editor) {
  void* self = nullptr;
  ::el_get(editor, EL_CLIENTDATA, &self);
  return *static_cast<LineEditor*>(self);
}

void LineEditor::bind_keys() {
  EditLine* editor = editor_.get();
  const auto define = [&](const char* name, unsigned char (*command)(EditLine*, int)) {
    ::el_set(editor, EL_ADDFN, name, name, command);
  };
  define("sql-enter", [](EditLine* e, int) { return of(e).on_enter(); });
  define("sql-new-line", [](EditLine* e, int) { return of(e).insert_line_break(); });
  define("sql-complete", [](EditLine* e, int) { return of(e).on_tab(); });
  define("sql-up", [](EditLine* e, int) { return of(e).on_arrow(true); });
  define("sql-down", [](EditLine* e, int) { return of(e).on_arrow(false); });
  const auto bind = [&](const char* command, std::initializer_list<const char*> keys) {
    for (const char* key : keys) ::el_set(editor, EL_BIND, key, command, nullptr);
  };
  bind("sql-enter", {"^J", "^M"});
  bind("sql-new-line", {"\\e^J", "\\e^M"});
  bind("sql-complete", {"^I"});
  bind("sql-up", {"\\e[A", "\\eOA"});
  bind("sql-down", {"\\e[B", "\\eOB"});
  bind("ed-newline", {kSubmitKeys});
  bind("ed-prev-history", {kOlderEntryKeys});
  bind("ed-next-history", {kNewerEntryKeys});
  bind("em-inc-search-prev", {"^R"});
  bind("ed-delete-prev-word", {"^W"});
  bind("ed-delete-next-char", {"\\e[3~"});
  bind("ed-move-to-beg", {"\\e[1~", "\\e[H", "\\eOH"});
  bind("ed-move-to-end", {"\\e[4~", "\\e[F", "\\eOF"});
  bind("ed-prev-word", {"\\e[1;5D"});
  bind("em-next-word", {"\\e[1;5C"});
}

std::optional<std::string> LineEditor::read(const std::string& prompt) {
  prompt_ = prompt;
  earlier_lines_.clear();
  TerminalSignals::take(SIGINT);
  TerminalSignals::take(SIGCONT);
  while (true) {
    ::el_set(editor_.get(), EL_PREP_TERM,
             1);  // Keys that follow the prompt at once must not be echoed twice.
    ::tcgetattr(STDIN_FILENO, &editing_mode_);
    int count = 0;
    const char* line = ::el_gets(editor_.get(), &count);
    ::el_set(editor_.get(), EL_PREP_TERM, 0);
    const bool cancelled = TerminalSignals::take(SIGINT);
    if (line == nullptr || cancelled) {
      leave_buffer();
      return cancelled ? std::optional<std::string>("") : std::nullopt;
    }
    earlier_lines_ += line;
    if (language_.is_complete(earlier_lines_)) return earlier_lines_;
    prompt_ = fmt::format("{:>{}}", "...> ", display_width(prompt));
  }
}

void LineEditor::remember(const std::string& entry) {
  HistEvent event{};
  ::history(history_.get(), &event, H_ENTER, entry.c_str());
}

LineEditor::Buffer LineEditor::buffer() const {
  const LineInfo* line = ::el_line(editor_.get());
  const auto size = static_cast<size_t>(line->lastchar - line->buffer);
  return {{line->buffer, size}, static_cast<size_t>(line->cursor - line->buffer)};
}

// Returns 1 for a character, and 0 at the end of the input or after Ctrl-C. Invalid bytes are dropped.
int LineEditor::read_character(wchar_t* character) {
  std::mbstate_t state{};
  while (!TerminalSignals::pending(SIGINT)) {
    if (TerminalSignals::take(SIGWINCH)) ::el_resize(editor_.get());
    if (TerminalSignals::take(SIGCONT)) {
      ::tcsetattr(STDIN_FILENO, TCSADRAIN, &editing_mode_);
      ::el_set(editor_.get(), EL_REFRESH);
    }
    if (!TerminalSignals::wait_for_input(STDIN_FILENO)) continue;
    char byte = 0;
    if (::read(STDIN_FILENO, &byte, 1) != 1) break;
    const size_t size = std::mbrtowc(character, &byte, 1, &state);
    if (size <= 1) return 1;
    if (size == static_cast<size_t>(-1)) state = {};
  }
  *character = 0;
  return 0;
}

unsigned char LineEditor::on_enter() {
  const std::string text = buffer().text;
  const TerminalSize size = terminal_size(fileno(out_));
  // libedit cannot edit more than one screen, so a longer statement continues in a new buffer.
  const bool has_room = is_capable_terminal(fileno(out_)) && screen_rows(text, size.columns) + 2 < size.rows;
  if (!has_room || language_.is_complete(earlier_lines_ + text)) {
    ::el_push(editor_.get(), kSubmitKeys);
    return CC_NORM;
  }
  return insert_line_break();
}

unsigned char LineEditor::insert_line_break() {
  const auto [text, cursor] = buffer();
  const bool indents = !is_pasting() && !ends_in_quotes(earlier_lines_ + text.substr(0, cursor));
  ::el_insertstr(editor_.get(), ('\n' + std::string(indents ? display_width(prompt_) : 0, ' ')).c_str());
  return CC_REFRESH;
}

unsigned char LineEditor::on_tab() {
  const auto [text, cursor] = buffer();
  const size_t last = text.substr(0, cursor).find_last_not_of(" \t");
  if (is_pasting() || last == std::string::npos || text[last] == '\n') {
    ::el_insertstr(editor_.get(), "\t");
    return CC_REFRESH;
  }
  Completion found = language_.complete(earlier_lines_ + text, earlier_lines_.size() + cursor);
  if (found.candidates.empty() || found.replaced_bytes > cursor) return CC_ERROR;
  const std::string typed = text.substr(cursor - found.replaced_bytes, found.replaced_bytes);
  const std::string common = common_prefix(found.candidates);
  if (found.candidates.size() == 1 || common.size() > typed.size()) {
    ::el_deletestr(editor_.get(), character_count(typed));
    ::el_insertstr(editor_.get(), common.c_str());
    return CC_REFRESH;
  }
  if (const size_t count = found.candidates.size(); count > kMaxListedCompletions) {
    found.candidates.resize(kMaxListedCompletions);
    found.candidates.push_back(fmt::format("({} more)", count - kMaxListedCompletions));
  }
  leave_buffer();
  std::fputs(word_grid(found.candidates, terminal_size(fileno(out_)).columns).c_str(), out_);
  ::el_set(editor_.get(), EL_REFRESH);
  return CC_NORM;
}

// The arrows move within the statement, and through the history from its first or last line. At the end of an
// entry that was just recalled, they continue through the history.
unsigned char LineEditor::on_arrow(bool up) {
  const LineInfoW* line = ::el_wline(editor_.get());
  const auto cursor = static_cast<size_t>(line->cursor - line->buffer);
  const auto target = adjacent_position({line->buffer, line->lastchar}, cursor, display_width(prompt_), up);
  if (!target || (line->cursor == line->lastchar && is_history_entry(history_.get(), buffer().text))) {
    ::el_push(editor_.get(), up ? kOlderEntryKeys : kNewerEntryKeys);
    return CC_NORM;
  }
  ::el_cursor(editor_.get(), static_cast<int>(*target) - static_cast<int>(cursor));
  return CC_CURSOR;
}

// Moves to a new line, and erases the lines of the statement that were below the cursor.
void LineEditor::leave_buffer() {
  std::fputs(is_capable_terminal(fileno(out_)) ? "\n\x1b[J" : "\n", out_);
  std::fflush(out_);
}

}  // namespace strom::app

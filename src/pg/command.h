// Command: what the listener needs to know about one statement. It parses the statements that it answers
// itself, refuses those that a read-only port cannot run, and leaves queries unparsed. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "pg/copy_out.h"
#include "pg/failure.h"
#include "pgwire/types.h"

namespace strom::pg {

// A literal, NULL or a parameter.
struct Operand {
  std::optional<std::string> literal = std::nullopt;
  size_t parameter = 0;  // from 1
};

// An item of a SELECT without FROM that needs no query worker.
struct SelectItem {
  enum class Kind : uint8_t {
    kInteger,  // Its one operand is the number.
    kVersion,
    kDatabase,
    kUser,
    kProcessId,
    kGetSetting,
    kSetSetting,
    kUnlockAll,
  };
  Kind kind = Kind::kInteger;
  std::string column = {};
  std::vector<Operand> operands = {};
};

struct CursorOptions {
  bool is_binary = false;
  bool with_hold = false;
};

struct Command {
  enum class Kind : uint8_t {
    kEmpty,
    kQuery,  // for the query by key or a worker, also within COPY or DECLARE
    kSelect,
    kNothing,  // It is valid, and there is nothing to do.
    kBegin,
    kCommit,
    kRollback,
    kSavepoint,
    kRelease,
    kRollbackTo,
    kSet,  // also RESET
    kResetAll,
    kShow,
    kShowAll,
    kDiscardAll,
    kPrepare,
    kExecute,
    kDeallocate,
    kDeallocateAll,
    kClose,
    kCloseAll,
    kFetch,
    kMove,
  };

  Kind kind = Kind::kQuery;
  std::string_view tag = "SELECT";  // of CommandComplete, without a row count
  size_t parameters = 0;            // the highest `$n`; those of kPrepare belong to its query
  std::string name = {};            // of a setting, savepoint, prepared statement or portal
  // The value of kSet, or nothing for the default; the query of kPrepare, COPY or DECLARE; the isolation
  // level of kBegin.
  std::optional<std::string> value = std::nullopt;
  bool local = false;                   // SET LOCAL
  bool chain = false;                   // AND CHAIN
  std::vector<SelectItem> items = {};   // of kSelect
  std::vector<pgwire::Oid> types = {};  // of kPrepare, one per parameter
  std::vector<Operand> arguments = {};  // of kExecute, all literals
  std::optional<CopyOptions> copy = std::nullopt;
  std::optional<CursorOptions> cursor = std::nullopt;  // of DECLARE
  size_t count = 1;                                    // of kFetch and kMove

  bool wraps_query() const { return copy || cursor; }

  // Whether a failed transaction accepts it.
  bool ends_failure() const {
    return kind == Kind::kEmpty || kind == Kind::kCommit || kind == Kind::kRollback ||
           kind == Kind::kRollbackTo;
  }
};

struct StatementText {
  std::string_view sql;       // without its semicolon
  size_t parameters = 0;      // the highest `$n`; SIZE_MAX if one is 0 or too large
  size_t trailing_bytes = 0;  // They follow `sql`, up to the end of the last comment.
};

// Cuts text into statements, and skips the empty ones.
class StatementSplitter {
 public:
  explicit StatementSplitter(std::string_view text) : rest_(text), begin_(text.data()) {}

  // Returns the next statement, whose text is empty at the end. Returns nothing after a millisecond or so of
  // work, so that the caller can yield before it calls again.
  std::optional<StatementText> next();

 private:
  std::string_view rest_;
  const char* begin_;
  const char* end_ = nullptr;
  const char* comments_end_ = nullptr;
  size_t parameters_ = 0;
};

Failure parse_command(const StatementText& text, Command& command);

}  // namespace strom::pg

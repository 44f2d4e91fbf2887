// Command: what the listener needs to know about one statement. It parses the statements that it answers
// itself, refuses those that a read-only port cannot run, and leaves queries unparsed. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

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

struct Command {
  enum class Kind : uint8_t {
    kEmpty,
    kQuery,  // for the query by key or a worker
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
  };

  Kind kind = Kind::kQuery;
  std::string_view tag = "SELECT";  // of CommandComplete, without a row count
  size_t parameters = 0;            // the highest `$n`
  std::string name = {};            // of a setting, savepoint, prepared statement or portal
  // The value of kSet, or nothing for the default; the query of kPrepare.
  std::optional<std::string> value = std::nullopt;
  bool local = false;                   // SET LOCAL
  bool chain = false;                   // AND CHAIN
  std::vector<SelectItem> items = {};   // of kSelect
  std::vector<pgwire::Oid> types = {};  // of kPrepare
  std::vector<Operand> arguments = {};  // of kExecute, all literals

  // Whether a failed transaction accepts it.
  bool ends_failure() const {
    return kind == Kind::kEmpty || kind == Kind::kCommit || kind == Kind::kRollback ||
           kind == Kind::kRollbackTo;
  }
};

// Removes the first statement that is not empty from `text`, and returns it without its semicolon. The result
// is empty if there is none.
std::string_view take_statement(std::string_view& text);

// `sql` is a result of take_statement().
Failure parse_command(std::string_view sql, Command& command);

}  // namespace strom::pg

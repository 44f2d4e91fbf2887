// The parts of parse_command(). Each parser starts after the statement's first keyword, and fails with a
// syntax error or pgwire::kNotSupported. Pure.
#pragma once

#include "pg/command.h"
#include "text/sql_cursor.h"

namespace strom::pg {

// Takes a name, in lower case unless it is quoted.
Result<std::string> take_identifier(text::SqlCursor& cursor);
// Takes a string, a number with its sign, TRUE, FALSE, NULL or a parameter.
Result<Operand> take_operand(text::SqlCursor& cursor);
// Takes any of ISOLATION LEVEL, READ ONLY, READ WRITE and DEFERRABLE. The level becomes the command's value.
Status take_transaction_modes(text::SqlCursor& cursor, Command& command);

Status parse_set(text::SqlCursor& cursor, Command& command);
Status parse_reset(text::SqlCursor& cursor, Command& command);
Status parse_show(text::SqlCursor& cursor, Command& command);
// Leaves the command a query, unless the listener can answer all items.
Status parse_select(text::SqlCursor& cursor, Command& command);

// These two get the whole statement, whose query may be longer than a cursor.
Status parse_copy(std::string_view sql, Command& command);
Status parse_declare(std::string_view sql, text::SqlCursor& cursor, Command& command);
Status parse_fetch(text::SqlCursor& cursor, Command& command);
Status parse_lock(text::SqlCursor& cursor, Command& command);

// The error for a statement that the port does not run, by its first keywords.
Failure refusal_of(text::SqlCursor& cursor);

}  // namespace strom::pg

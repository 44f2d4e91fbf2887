// The SQL lexer and cursor of `text`, under this module's names. They are there because the server uses them
// too.
#pragma once

#include "text/sql_cursor.h"
#include "text/sql_lexer.h"

namespace strom::sql {

using text::Lexeme;
using text::shell_lexemes;
using text::SqlCursor;
using text::take_lexeme;

}  // namespace strom::sql

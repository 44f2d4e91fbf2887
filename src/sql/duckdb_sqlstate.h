// The SQLSTATE and message that a PostgreSQL client gets for an error of the engine. Pure; any thread.
#pragma once

#include "base/result.h"
#include "pgwire/messages.h"

namespace strom::sql {

pgwire::Diagnostic postgres_diagnostic(const Error& error);

}  // namespace strom::sql

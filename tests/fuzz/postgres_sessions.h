// Target for the PostgreSQL port: its messages, and a session's state machine, commands and settings.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void postgres_sessions(ByteView input);
std::vector<Buffer> postgres_session_seeds();

}  // namespace strom::fuzz

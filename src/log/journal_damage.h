// Tells a corrupt journal from one whose last write was torn. Any thread. Format: docs/formats/journal.md.
// Upstream has no counterpart.
#pragma once

#include <optional>

#include "base/bytes.h"

namespace strom::log {

// Returns the position of a record that cannot be read although its generation has a later record. A record
// is fsynced before the next one is written, so no crash leaves that.
std::optional<size_t> find_journal_damage(ByteView journal);

}  // namespace strom::log

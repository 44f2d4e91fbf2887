// Splits a metadata update that exceeds the request size limit. Pure; any thread. No upstream counterpart.
#pragma once

#include <optional>

#include "coordinator/ports.h"

namespace strom::server {

// Moves the second half of the update's entries into the result; nothing if it has fewer than two. Applying
// both halves in order has the effect of the whole.
std::optional<coordinator::MetadataUpdate> split_off_second_half(coordinator::MetadataUpdate& update);

}  // namespace strom::server

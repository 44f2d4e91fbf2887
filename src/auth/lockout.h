// Guards the dynamic configuration against changes after which nobody could undo them. Pure; any thread.
#pragma once

#include "base/options.h"

namespace strom::auth {

// kInvalidConfig if `after` removes or changes the servers' login, or removes the last super user that the
// options define. Stored users are not considered.
Status check_no_lockout(const Options& before, const Options& after);

}  // namespace strom::auth

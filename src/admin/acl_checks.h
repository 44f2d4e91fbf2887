// Finds ACLs that servers accept, as Fluss does, but that no request would ever match.
#pragma once

#include "auth/acl.h"

namespace strom::admin {

// kInvalidConfig says what to grant instead.
Status check_rule_can_match(const auth::Acl& rule);

}  // namespace strom::admin

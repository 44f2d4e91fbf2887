// The parameters of the PostgreSQL port as those of a query by key. Pure; any thread.
#pragma once

#include "pgwire/types.h"
#include "serve/key_query.h"

namespace strom::serve {

// `value` is null, or what pgwire::decode() has returned for `type`. A query declines a value that no column
// can hold, such as an interval or an infinite date.
KeyParameter key_parameter(format::Value value, pgwire::Oid type);

}  // namespace strom::serve

// Facts: what the catalog's functions say about one object, such as the name of an OID or the definition of
// an index. They are not subqueries, so they work wherever an expression may stand. Calls block; any thread
// except the connection's loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/pg_catalog/cluster_objects.h"

namespace strom::sql {

// Nullopt is SQL's NULL.
using PgFact = Result<std::optional<std::string>>;

// `subject` is an OID or a name, and `detail` is what some kinds need besides. The kinds regclass, regtype,
// regnamespace, regrole and regproc return the OID of a name, and fail with kQueryInvalid if there is none.
// With the prefix `to_` they return NULL then, and with `name_of_` they convert in the other direction.
PgFact pg_fact(ClusterObjects& objects, std::string_view kind, std::string_view subject,
               std::string_view detail = {});

}  // namespace strom::sql

// Values of logical types. They stay the text that is stored while a query only passes them on, so that they
// keep every digit and scans can use their filters. A comparison takes a key of the text, and a computation
// takes typed(). One thread. Design: docs/decisions/0119-logical-types.md.
#pragma once

#include "sql/postgres/functions.h"

namespace strom::sql::postgres {

// Returns the type of a column that DuckDB has as `stored`.
SqlType column_type(SqlType stored, model::LogicalTypePtr logical, bool shows_source);
// A view has the types that DuckDB's dialect gives a mirror's columns. This lets the port order its enums,
// and warn of comparing its JSON.
SqlType view_column_type(SqlType bound);
// The type as the client gets it.
SqlType shown_type(const SqlType& type);
std::string logical_name(const model::LogicalType& type);
// The logical type that scalars of both types convert to, if there is one.
std::optional<SqlType> common_logical_type(const SqlType& a, const SqlType& b);

// These two return any other value as it is. typed() returns text for the types that only have keys, such as
// enums.
Expr stored_text(Expr value);
Expr typed(Typing& typing, Expr value);
// Without SqlType::shows_source, a constant that the type cannot have stays plain text.
Expr to_logical(Typing& typing, Expr value, const SqlType& type);

// Prepares values for Typing::unify(). A character(n) and another text get the type of the first, and so keep
// or lose their blanks.
void settle_characters(Typing& typing, std::span<Expr> values);

enum class KeyUse : uint8_t { kEquality, kComparison, kSorting };
// Returns SQL that DuckDB compares as PostgreSQL or MySQL compare the value. For most types that is the
// value's own.
std::string value_key(Typing& typing, const Expr& value, KeyUse use);
bool has_key(const Expr& value, KeyUse use);
inline bool is_compared_by_key(const SqlType& type) {
  return type.logical != nullptr || type.oid == oid::kJsonb;
}
// These two are in operators.cc. `comparison` starts with an operator, or is IN or the like. The second makes
// two operands such that DuckDB compares their SQL as PostgreSQL compares them.
KeyUse key_use_of(std::string_view comparison);
void make_comparable(Typing& typing, Expr& left, Expr& right, KeyUse use);
// Returns `value IN (…)` on the stored text, if the items are constants and their stored forms are known.
std::optional<Expr> in_stored_texts(const Expr& value, const std::vector<Expr>& items);
// Returns the SQL of a text under this fold.
std::string folded_sql(const Expr& text, model::Fold fold);
model::Fold fold_of(const SqlType& type);
// Returns the fold under which a pattern, or a part of a text, is searched for in that text.
model::Fold fold_of_match(const Expr& text, const Expr& pattern);
// Returns a text that ignores case by its collation as plain text.
Expr without_collation(Expr value);
// Returns a citext as text, for the functions that it does not replace.
Expr without_citext(Expr value);
// Gives a text the collation of the first argument that passes one on.
Expr with_collation_of(const std::vector<Expr>& arguments, Expr result);

// --- logical_calls.cc

// Translates the calls that compare their arguments, or returns nothing.
std::optional<Expr> keyed_function(Typing& typing, const Call& call);
// Whether a function passes its arguments on, or only takes their text or JSON.
bool keeps_logical_types(const Call& call);
// Translates an operator, other than a comparison or LIKE, of which an operand has a logical type.
Expr logical_operator(Typing& typing, const std::string& name, Expr left, Expr right);

}  // namespace strom::sql::postgres

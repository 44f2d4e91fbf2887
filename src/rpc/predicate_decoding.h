// The predicate that a log fetch or a removal from the lake carries. Pure, any thread. Upstream counterpart:
// rpc/util/PredicateMessageUtils.
#pragma once

#include "format/predicate.h"
#include "rpc/proto/predicate.pb.h"

namespace strom::rpc {

// `schema` is the one that the message names columns of, by their ids. kUnknownServerError says what can't
// be: an unknown column or function, a literal of another type than the column.
Result<format::Predicate> decode_predicate(const proto::PbPredicate& message, const model::Schema& schema);

}  // namespace strom::rpc

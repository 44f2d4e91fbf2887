// Encodes the values for which the internal table has no columns. Their times are not included, because the
// table has one for those. Pure; any thread. Format: docs/formats/consumer-groups.md.
#pragma once

#include "kafka/group/group_values.h"

namespace strom::kafka {

Buffer encode_consumer_membership(ConsumerMembership membership);
Buffer encode_group_transaction(GroupTransaction transaction);
Buffer encode_copy_mark(CopyMark mark);

// Each returns nothing if the bytes are malformed, or break an invariant that GroupSet relies on.
std::optional<ConsumerMembership> decode_consumer_membership(ByteView bytes);
std::optional<GroupTransaction> decode_group_transaction(ByteView bytes);
std::optional<CopyMark> decode_copy_mark(ByteView bytes);

}  // namespace strom::kafka

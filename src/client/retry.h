// Which failures pass. Pure; any thread. Upstream counterparts: RetriableException, InvalidMetadataException.
#pragma once

#include "async/backoff.h"
#include "base/error_code.h"

namespace strom::client {

// True when what the client believes about the places of buckets and servers may be wrong: it asks for the
// metadata again before the next attempt.
bool means_stale_metadata(ErrorCode code);

// True when the same request may succeed later. More than is_retriable() of a server's answer: a coordinator
// that is not (yet) the leader passes, too.
bool may_pass(ErrorCode code);

using async::Backoff;
using async::RetryPolicy;

// The pause after this error. It stays short at first for errors that a failover ends.
async::Duration pause_after(ErrorCode code, Backoff& backoff, uint64_t random);

}  // namespace strom::client

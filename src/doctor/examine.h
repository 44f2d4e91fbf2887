// Collects the evidence from a running cluster, and applies the rules. Lives on: the connection's loop.
#pragma once

#include "doctor/rules.h"

namespace strom::doctor {

// Needs DESCRIBE on the cluster. Fails only if the cluster's status cannot be read; other missing evidence
// becomes a finding of the check "incomplete".
async::Task<Result<Findings>> examine(client::Connection& connection, Thresholds limits,
                                      async::Duration request_timeout, async::Deadline deadline);

}  // namespace strom::doctor

// Decides how an etcd member without data starts. Its directory may be new or may have been emptied, and only
// the other members can tell which. Lives on: the runtime's first loop. Rationale:
// docs/decisions/0068-running-etcd.md.
#pragma once

#include "async/runtime.h"
#include "strom/metadata/member_launch.h"

namespace strom::app {

// Returns `launch`, completed to join the running store or to create a new one. It waits until the store
// expects this member, or until all `members` have reported that they are empty. With `bootstrap`, a majority
// of them is enough. The error is kInvalidConfig if the member has lost its data.
async::Task<Result<MemberLaunch>> plan_first_start(async::Runtime& runtime, const Options& options,
                                                   std::vector<ListedMember> members, MemberLaunch launch,
                                                   bool bootstrap);

}  // namespace strom::app

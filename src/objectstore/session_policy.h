// The session policies that restrict client tokens, on S3 and on OSS. A session policy only takes permissions
// away: the session has those that the role or user has too. Pure. Written down in
// docs/operations/security.md.
#pragma once

#include <string>
#include <vector>

#include "fs/file_system.h"
#include "objectstore/config.h"

namespace strom::objectstore {

// STS rejects a longer one, on AWS, MinIO and Alibaba Cloud.
inline constexpr size_t kMaxPolicyBytes = 2048;

// Reading below `roots`, and listing their whole buckets.
std::string read_only_policy(const std::vector<Location>& roots, const Config& config);

// The directories that are in that store, sorted, except those that lie within another.
std::vector<Location> outermost_locations(const std::vector<std::string>& directories,
                                          StoreKind kind = StoreKind::kS3);

// Returns an entry for TokenScope::readable that denies the keys below `directory` that end with `suffix`,
// whatever the other entries allow. It is not a URI, so only scoped_policy() interprets it.
std::string denied_keys(std::string_view directory, std::string_view suffix = "");

// Reading and listing within `scope` only. Empty if none of its directories is in the store.
std::string scoped_policy(const fs::TokenScope& scope, const Config& config);

}  // namespace strom::objectstore

// What it takes to run a member of etcd for Strom. The caller starts the process. Any thread; blocks.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace strom::metastore {

// Returns `configured` unless it is empty. Otherwise looks for strom-etcd, and then for etcd, beside this
// executable and on PATH. The error is kInvalidConfig.
Result<std::string> find_etcd(const std::string& configured = "");

// Returns the flags for limits, compaction and logging. etcd 3.4 and later accept them. The caller adds the
// name, directory, URLs, quota and certificates.
std::vector<std::string> required_etcd_flags();

}  // namespace strom::metastore

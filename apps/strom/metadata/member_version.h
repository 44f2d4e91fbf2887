// etcd can be upgraded only by one minor version at a time, but it does not refuse a larger step. Any thread;
// blocks.
#pragma once

#include <filesystem>
#include <string>

#include "base/result.h"

namespace strom::app {

// Records the executable's version in the data directory, which it creates if needed. The error is
// kInvalidConfig if the data there is of a version that is more than one minor version away.
Status record_member_version(const std::string& executable, const std::filesystem::path& data_dir);

}  // namespace strom::app

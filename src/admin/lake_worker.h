// Explains why a lake table is not being tiered. Pure.
#pragma once

#include <string>

#include "client/lake.h"

namespace strom::admin {

// Why no worker will tier the table; empty if one has been seen recently or is starting.
std::string missing_lake_worker(const client::LakeStatus& status, const client::LakeTableStatus& table);

}  // namespace strom::admin

// Targets for what MySQL and MariaDB send to a pipeline.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void mysql_binlogs(ByteView input);
std::vector<Buffer> mysql_binlog_seeds();

void mysql_values(ByteView input);
std::vector<Buffer> mysql_value_seeds();

void mysql_histories(ByteView input);
std::vector<Buffer> mysql_history_seeds();

}  // namespace strom::fuzz

// The archives of metadata nodes, under the names that the backup code uses. See backup_copy/archive.h.
#pragma once

#include "backup_copy/archive.h"

namespace strom::server::backup {

using backup_copy::counter_of;
using backup_copy::data_of;
using backup_copy::encode_archive;
using backup_copy::erase_subtree;
using backup_copy::kMaxArchiveBytes;
using backup_copy::Nodes;
using backup_copy::parse_archive;
using backup_copy::parse_decimal;
using backup_copy::read_archive;
using backup_copy::set_counter;
using backup_copy::subtree;

}  // namespace strom::server::backup

// The archives of metadata nodes, under the names that the backup code uses. See vault/archive.h.
#pragma once

#include "vault/archive.h"

namespace strom::server::backup {

using vault::counter_of;
using vault::data_of;
using vault::encode_archive;
using vault::erase_subtree;
using vault::kMaxArchiveBytes;
using vault::Nodes;
using vault::parse_archive;
using vault::parse_decimal;
using vault::read_archive;
using vault::set_counter;
using vault::subtree;

}  // namespace strom::server::backup

// strom group reset: moves the committed offsets of a group that has no members.
#pragma once

#include "cli/output/listing.h"
#include "cli/session.h"

namespace strom::app {

struct GroupArguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string group;
  std::vector<std::string> tables;
  std::vector<std::string> partition;  // key=value
  std::vector<int32_t> buckets;
  std::string to;
  bool dry_run = false;
  bool if_exists = false;
};

Error group_not_found(const std::string& group);

// Computes all new offsets before it commits any, and prints them with the old ones.
Status reset_group(const GroupArguments& arguments, Session& session);

}  // namespace strom::app

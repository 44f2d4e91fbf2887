// What an operator or a bad disk does to the files of a simulated server. Used from outside of the world's
// loops; all but flip_a_bit() while the server is down.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "tests/sim/sim_server.h"

namespace strom::sim {

inline const std::string kDataDir = "data";

// Contents by path.
using FileCopies = std::map<std::string, Buffer>;

FileCopies copy_files(SimServer& server, const std::string& directory);
// Afterwards the directory has exactly those of `copies` that are below it.
void replace_files(SimServer& server, const std::string& directory, const FileCopies& copies);

// The directory of some bucket's log, its table's, its database's, or the data directory.
std::string any_log_or_parent(async::SimWorld& world, SimServer& server);
// Rolls back each log below `directory` whose inventory record is past the end of its copy. The rollback of
// another one is not detectable on this server: docs/operations/durability.md.
void roll_back_logs(SimServer& server, const std::string& directory, const FileCopies& copies);

struct FlippedBit {
  std::string path;
  Buffer content;  // with the flipped bit
  bool is_still_there(SimServer& server) const;
};
// In a closed segment, where the checksum covers it. Nothing if there is no such segment.
std::optional<FlippedBit> flip_a_bit(async::SimWorld& world, SimServer& server);

}  // namespace strom::sim

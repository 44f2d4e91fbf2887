// The options that a local cluster keeps between starts, in DIRECTORY/options.yaml, and its defaults.
#pragma once

#include <filesystem>
#include <vector>

#include "base/options.h"
#include "strom/cluster/local_cluster.h"

namespace strom::app {

std::filesystem::path kept_options_file(const std::filesystem::path& directory);

// Creates the file if it is missing, and reads it. A directory of a release without that file gets the
// defaults of that release.
Result<std::vector<OptionSetting>> open_kept_options(const std::filesystem::path& directory);

// `kept`, changed by --config and -D, with one entry per key. Relative paths become absolute, because a later
// start may have another working directory.
Result<std::vector<OptionSetting>> with_given_options(std::vector<OptionSetting> kept,
                                                      const LocalCluster& cluster);

// For the servers' files, so that other options take precedence.
std::vector<OptionSetting> local_defaults(int tablet_servers);

}  // namespace strom::app

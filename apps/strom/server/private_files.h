// Keeps a server's keys and rows from the machine's other users.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/options.h"

namespace strom::app {

// Creates the missing data directories of a secured server with mode 750, and returns warnings for existing
// ones that are open to all users. An unsecured server gives its rows to any local user anyway, and its
// clients may need to reach remote storage below data.dir. The server reports a failure when it opens the
// directories.
[[nodiscard]] std::vector<std::string> protect_data_dirs(const Options& options);

// Returns the configured directories or URIs of remote storage and lakes. It opens no store.
std::vector<std::string> table_locations(const Options& options);
// Returns those and all others that the options tell a server to write.
std::vector<std::string> server_locations(const Options& options);

// Logs a warning for each configuration file with secrets, and for a TLS key, that all users can read.
void warn_of_open_secrets(std::span<const std::string> configs, const Options& options);

}  // namespace strom::app

// Finds files with keys or rows that every local user can read, or that the server's user cannot.
#pragma once

#include <string>
#include <vector>

namespace strom::app {

// Whether a user other than the owner and the group can read the file, or enter the directory. A private
// directory above it protects it. False if the path does not exist.
bool is_open_to_all(const std::string& path);

// Whether the path is a regular configuration file that sets a password or key and is open to all.
bool exposes_secrets(const std::string& path);

// Prints fs::ownership_warnings() for the locations that a command is about to write.
void warn_of_ownership(const std::vector<std::string>& locations);

}  // namespace strom::app

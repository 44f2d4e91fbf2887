// Starts the servers of the metadata stores for tests.
#pragma once

#include <string>
#include <vector>

#include <sys/types.h>

namespace strom::metastore {

int free_port();
// The process is killed when the calling thread ends, even if the test program crashes.
pid_t start_test_server(std::vector<std::string> command, const std::string& log);

}  // namespace strom::metastore

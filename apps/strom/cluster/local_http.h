// The HTTP listeners of a local cluster: the coordinator has the first port, and the tablet servers the
// following ones.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/options_value.h"

namespace strom::app {

// Removes strom.http.listen from `options` (key=value) and returns an address, or none, for each process.
// Without that option, the ports start at the default, and a process whose port is in use gets no listener.
// With it, a port that is in use is an error. A process that is `running` has its port already.
Result<std::vector<OptionalHostPort>> take_http_addresses(std::vector<std::string>& options,
                                                          const std::vector<bool>& running);

// The same for strom.registry.listen, which has no default.
Result<std::vector<OptionalHostPort>> take_registry_addresses(std::vector<std::string>& options,
                                                              const std::vector<bool>& running);

// The same for strom.postgres.listen, which has none either.
Result<std::vector<OptionalHostPort>> take_postgres_addresses(std::vector<std::string>& options,
                                                              const std::vector<bool>& running);

// Waits briefly for a process's listener and returns its URL. For port 0 it is read from the file `log`,
// after its first `log_start` bytes.
std::optional<std::string> wait_for_http(const HostPort& address, const std::string& log, size_t log_start);

}  // namespace strom::app

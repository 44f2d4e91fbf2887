// strom-lake check-schema and convert-records: the child processes in which a server parses users' schemas.
// docs/formats/schema-registry.md has their protocols.
#include <fstream>
#include <iostream>
#include <sstream>

#include <sys/resource.h>
#include <unistd.h>

#include "ingest/topic/record_codec.h"
#include "registry/schema_check.h"
#include "subcommands.h"

namespace strom::app {

namespace {

constexpr rlim_t kSchemaCheckSeconds = 10;
constexpr rlim_t kSchemaCheckBytes = 512 << 20;

// The memory limit is in addition to what the libraries have mapped. A call fails only if a lower limit is in
// force.
void limit_schema_check() {
  const rlimit cpu{kSchemaCheckSeconds, kSchemaCheckSeconds};
  setrlimit(RLIMIT_CPU, &cpu);
  rlim_t pages = 0;
  if (!(std::ifstream("/proc/self/statm") >> pages)) return;
  const rlim_t bytes = pages * static_cast<rlim_t>(getpagesize()) + kSchemaCheckBytes;
  const rlimit memory{bytes, bytes};
  setrlimit(RLIMIT_AS, &memory);
}

int serve_schema_request(std::string (*handle)(std::string_view)) {
  limit_schema_check();
  std::ios::sync_with_stdio(false);
  std::ostringstream request;
  request << std::cin.rdbuf();
  fmt::print("{}\n", handle(request.view()));
  return 0;
}

}  // namespace

Command add_check_schema_command(CLI::App& app) {
  app.add_subcommand("check-schema",
                     "Validate a schema and check its compatibility. The schema registry runs this.");
  return [] { return serve_schema_request(registry::check_schema); };
}

Command add_convert_records_command(CLI::App& app) {
  app.add_subcommand("convert-records", "Decode or encode the records of a topic. The HTTP API runs this.");
  return [] { return serve_schema_request(ingest::topic::convert_records); };
}

}  // namespace strom::app

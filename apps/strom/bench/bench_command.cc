// strom bench: loads for servers that speak the protocol, Strom's or Fluss's, and what they measured.
#include "strom/bench/loads.h"

namespace strom::app {

Command add_bench_command(CLI::App& app) {
  CLI::App* bench = app.add_subcommand("bench", "Run benchmark workloads against a cluster.");
  bench->require_subcommand(1);
  return choose({bench::add_append(*bench), bench::add_scan(*bench), bench::add_latency(*bench),
                 bench::add_put(*bench), bench::add_lookup(*bench), bench::add_mixed(*bench),
                 bench::add_connections(*bench), bench::add_buckets(*bench), bench::add_start(*bench),
                 bench::add_recover(*bench)});
}

}  // namespace strom::app

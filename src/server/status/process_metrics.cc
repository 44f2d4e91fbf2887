#include "server/status/process_metrics.h"

#include "async/process_usage.h"
#include "server/core/metrics_text.h"

namespace strom::server {

namespace {

void render_process_metrics(int64_t started_ms, std::string& out) {
  const async::ProcessUsage usage = async::read_process_usage();
  MetricsText text(out);
  const auto gauge = [&](std::string name, std::string_view help, int64_t value) {
    text.family(std::move(name), "gauge", help);
    text.sample("", static_cast<double>(value));
  };
  text.family("process_cpu_seconds_total", "counter", "User and system CPU time, in seconds.");
  text.sample("", static_cast<double>(usage.cpu_time_us) / 1e6);
  gauge("process_resident_memory_bytes", "Resident set size, in bytes.", usage.resident_bytes);
  gauge("process_virtual_memory_bytes", "Size of the address space, in bytes.", usage.virtual_bytes);
  gauge("process_open_fds", "Number of open file descriptors.", usage.open_files);
  gauge("process_max_fds", "Limit of open file descriptors.", usage.max_open_files);
  gauge("process_threads", "Number of threads.", usage.threads);
  gauge("process_start_time_seconds", "Start of the process, in seconds since the Unix epoch.",
        started_ms / 1000);
  text.family("strom_build_info", "gauge", "Always 1; the label gives the version of Strom.");
  text.sample(metric_label("version", STROM_VERSION), 1);
}

}  // namespace

std::shared_ptr<const MetricCollector> export_process_metrics(MetricRegistry& registry, int64_t started_ms) {
  auto collector = std::make_shared<const MetricCollector>(
      [started_ms](std::string& text) { render_process_metrics(started_ms, text); });
  registry.add_collector(collector);
  return collector;
}

}  // namespace strom::server

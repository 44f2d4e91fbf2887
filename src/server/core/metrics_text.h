// MetricsText: writes metric families in Prometheus's text format, for collectors (base/metrics.h). Pure, any
// thread.
#pragma once

#include <string>
#include <string_view>

#include "replica/traffic.h"

namespace strom::server {

// `name="value"`, escaped. Labels are joined by commas.
std::string metric_label(std::string_view name, std::string_view value);

// Interpolated within the histogram's bucket; NaN without observations.
double latency_quantile_ms(const replica::LatencyHistogram& histogram, double quantile);

class MetricsText {
 public:
  explicit MetricsText(std::string& text) : text_(text) {}

  // The samples that follow belong to this family.
  void family(std::string name, std::string_view type, std::string_view help);
  void sample(std::string_view labels, double value) { line("", labels, "", value); }
  // The _sum and _count of a summary.
  void totals(std::string_view labels, double sum, int64_t count);
  void quantile(std::string_view labels, std::string_view quantile_label, double value) {
    line("", labels, quantile_label, value);
  }
  void histogram_ms(std::string_view labels, const replica::LatencyHistogram& histogram);

 private:
  void line(std::string_view suffix, std::string_view labels, std::string_view more_labels, double value);

  std::string& text_;
  std::string name_;
};

}  // namespace strom::server

#include "server/core/metrics_text.h"

#include <charconv>
#include <cmath>
#include <vector>

#include <fmt/format.h>

namespace strom::server {

using replica::LatencyHistogram;

namespace {

double histogram_bound_ms(size_t index) {
  return static_cast<double>(LatencyHistogram::bound_us(index)) / 1000;
}

std::vector<std::string> histogram_bound_labels() {
  std::vector<std::string> labels;
  labels.reserve(LatencyHistogram::kBounds + 1);
  for (size_t i = 0; i < LatencyHistogram::kBounds; ++i)
    labels.push_back(metric_label("le", fmt::to_string(histogram_bound_ms(i))));
  labels.push_back(metric_label("le", "+Inf"));
  return labels;
}

}  // namespace

std::string metric_label(std::string_view name, std::string_view value) {
  std::string label(name);
  label += "=\"";
  for (const char c : value) {
    if (c == '"' || c == '\\' || c == '\n') label += '\\';
    label += c == '\n' ? 'n' : c;
  }
  label += '"';
  return label;
}

double latency_quantile_ms(const LatencyHistogram& histogram, double quantile) {
  const int64_t total = histogram.count();
  if (total == 0) return std::nan("");
  double rank = quantile * static_cast<double>(total);
  for (size_t i = 0; i < LatencyHistogram::kBounds; ++i) {
    const auto count = static_cast<double>(histogram.counts[i]);
    const double lower = i == 0 ? 0 : histogram_bound_ms(i - 1);
    if (count > 0 && rank <= count) return lower + (histogram_bound_ms(i) - lower) * rank / count;
    rank -= count;
  }
  return histogram_bound_ms(LatencyHistogram::kBounds - 1);
}

void MetricsText::family(std::string name, std::string_view type, std::string_view help) {
  name_ = std::move(name);
  text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help, type);
}

void MetricsText::totals(std::string_view labels, double sum, int64_t count) {
  line("_sum", labels, "", sum);
  line("_count", labels, "", static_cast<double>(count));
}

void MetricsText::histogram_ms(std::string_view labels, const LatencyHistogram& histogram) {
  static const std::vector<std::string> kBoundLabels = histogram_bound_labels();
  int64_t count = 0;
  for (size_t i = 0; i < histogram.counts.size(); ++i) {
    count += histogram.counts[i];
    line("_bucket", labels, kBoundLabels[i], static_cast<double>(count));
  }
  totals(labels, static_cast<double>(histogram.sum_ns) / 1e6, count);
}

void MetricsText::line(std::string_view suffix, std::string_view labels, std::string_view more_labels,
                       double value) {
  text_.append(name_).append(suffix);
  if (!labels.empty()) {
    text_.append("{").append(labels);
    if (!more_labels.empty()) text_.append(",").append(more_labels);
    text_.append("}");
  }
  if (std::isnan(value)) {
    text_.append(" NaN\n");
    return;
  }
  constexpr double kExactIntegers = 1ULL << 53;
  std::array<char, 32> digits{};
  char* const end = digits.data() + digits.size();
  const bool is_integer = std::abs(value) < kExactIntegers && std::trunc(value) == value;
  const auto written = is_integer ? std::to_chars(digits.data(), end, static_cast<int64_t>(value))
                                  : std::to_chars(digits.data(), end, value);
  text_.append(" ").append(digits.data(), written.ptr).append("\n");
}

}  // namespace strom::server

#include "objectstore/counting_transport.h"

#include <map>
#include <string>
#include <utility>

#include "base/check.h"

namespace strom::objectstore {

namespace {

class CountingTransport final : public Transport {
 public:
  CountingTransport(std::shared_ptr<Transport> inner, const MetricScope& metrics) : inner_(std::move(inner)) {
    for (const char* operation : {"DELETE", "GET", "HEAD", "LIST", "POST", "PUT"}) {
      const MetricLabels labels{{"operation", std::string(operation)}};
      counters_[operation] =
          metrics.child("object_store", labels)
              .counter("requests_total", "Number of requests to the object store, including retries.");
    }
  }

  Cancel send(Request request, Done<Response> done) override {
    if (request.service == "s3") {
      const auto counter = counters_.find(request.is_listing ? "LIST" : request.method);
      STROM_CHECK(counter != counters_.end(), "no counter for the method {}", request.method);
      counter->second.add();
    }
    return inner_->send(std::move(request), std::move(done));
  }

  void find_credentials(Done<Credentials> done) override { inner_->find_credentials(std::move(done)); }

 private:
  const std::shared_ptr<Transport> inner_;
  std::map<std::string, Counter> counters_;
};

}  // namespace

std::shared_ptr<Transport> count_requests(std::shared_ptr<Transport> transport, const MetricScope& metrics) {
  return std::make_shared<CountingTransport>(std::move(transport), metrics);
}

}  // namespace strom::objectstore

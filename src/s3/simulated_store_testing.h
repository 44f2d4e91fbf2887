// SimulatedStore: S3 and STS in memory, behind the Transport interface, with seeded faults: failed,
// throttled, slow and ambiguous requests. For a simulated runtime, which has one thread.
#pragma once

#include "async/runtime.h"
#include "s3/config.h"

namespace strom::s3 {

class SimulatedStore final : public Transport {
 public:
  explicit SimulatedStore(async::Runtime& runtime) : runtime_(runtime) {}
  // Matches this store, with the root s3://bucket/root and parts of 1 MiB.
  static Config config();

  Cancel send(Request request, Done<Response> done) override;
  void find_credentials(Done<Credentials> done) override;

  enum class Fault { kNone, kRefused, kThrottled, kResponseLost, kSlow };
  // Decides the fault of each request. A slow request takes effect at once, and responds after a minute.
  std::function<Fault(const Request&)> faults = [](const Request&) { return Fault::kNone; };
  // Faults for this share of the requests, but never so many in a row that a client gives up.
  void inject_random_faults(int percent);

  int64_t credential_lifetime_ms = 60'000;
  std::vector<Request> requests;  // all that were sent; background requests without their bodies
  size_t open_uploads() const { return uploads_.size(); }
  // The content of an object, or null; and the keys of all. Not subject to faults.
  const Buffer* find(const std::string& key) const;
  std::vector<std::string> keys() const;

 private:
  struct Object {
    Buffer bytes;
    Headers headers;
    int64_t modified_ms = 0;
  };
  struct Upload {
    std::string writer;
    std::map<int, Buffer> parts;
  };
  using Query = std::map<std::string, std::string>;

  Response handle(const Request& request);
  Response issue_credentials(const Request& request);
  Response list(Query query) const;
  Response get(const std::string& key, const Request& request) const;
  Response multipart(const std::string& key, const Request& request, Query query);
  void store(const std::string& key, Buffer bytes, std::string writer);

  async::Runtime& runtime_;
  std::map<std::string, Object> objects_;
  std::map<std::string, Upload> uploads_;
  std::map<std::string, int64_t> expiry_of_key_ = {{"server-key", INT64_MAX}};
  std::map<std::string, int> faults_in_a_row_;
  int next_id_ = 0;
};

}  // namespace strom::s3

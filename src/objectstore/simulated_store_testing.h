// SimulatedStore: an object store and its token service in memory, behind the Transport interface, with
// seeded faults: failed, throttled, slow and ambiguous requests. It checks no signature. For a simulated
// runtime, which has one thread.
#pragma once

#include "async/runtime.h"
#include "objectstore/config.h"
#include "objectstore/digests.h"

namespace strom::objectstore {

class SimulatedStore final : public Transport {
 public:
  explicit SimulatedStore(async::Runtime& runtime, StoreKind kind = StoreKind::kS3);
  // Matches this store, with the directory `root` of the bucket `bucket` as its root, and parts of 1 MiB.
  static Config config(StoreKind kind = StoreKind::kS3);

  Cancel send(Request request, Done<Response> done) override;
  void find_credentials(Done<Credentials> done) override;

  enum class Fault { kNone, kRefused, kThrottled, kResponseLost, kSlow };
  // Decides the fault of each request. A slow request takes effect at once, and responds after a minute.
  std::function<Fault(const Request&)> faults = [](const Request&) { return Fault::kNone; };
  // It may change a response before the client gets it.
  std::function<void(const Request&, Response&)> rewrite = [](const Request&, Response&) {};
  // Faults for this share of the requests, but never so many in a row that a client gives up.
  void inject_random_faults(int percent);

  // How the store behaves. The defaults are those of its kind.
  enum class Condition : uint8_t { kHonoured, kIgnored, kRejected };
  Condition condition = Condition::kHonoured;
  std::vector<Checksum> verified;  // It ignores the other checksums.
  bool has_bucket = true;
  bool has_namespace = false;  // Directories are objects, as on Azure with a hierarchical namespace.
  // Listings begin with an empty page, GCS keeps only half of a chunk, and the others report no CRC of a
  // part.
  bool is_stingy = false;
  std::vector<std::string> denied_actions;  // STS returns AccessDenied for these.
  int64_t credential_lifetime_ms = 60'000;
  std::vector<Request> requests;  // all that were sent; background requests without their bodies
  size_t open_uploads() const { return uploads_.size(); }
  // The content of an object, or null; and the keys of all. Not subject to faults.
  const Buffer* find(const std::string& key) const;
  std::vector<std::string> keys() const;

 private:
  struct Object {
    Buffer bytes;
    std::string version;
    std::string writer;
    int64_t modified_ms = 0;
    bool is_directory = false;
  };
  struct Upload {
    std::string key;
    std::string writer;
    std::map<int, Buffer> parts;
  };
  using Query = std::map<std::string, std::string>;
  struct Page {
    std::vector<std::string> keys;
    std::vector<std::string> prefixes;
    std::string last;  // the key or prefix after which the next page starts; empty on the last page
  };

  static Response text(int status, std::string_view body);
  static std::string header(const Request& request, const std::string& name);
  static std::string timestamp(int64_t ms);
  std::string vendor_header(std::string_view name) const;
  Response error(int status, std::string_view code) const;
  Response handle(const Request& request);
  Response issue_credentials(const Request& request);
  bool is_corrupt(Checksum checksum, std::string_view digest, ByteView bytes) const;
  // The response to a conditional write that must not take effect.
  std::optional<Response> refuse_create(const std::string& key) const;
  Page page(const std::string& prefix, bool grouped, const std::string& after, std::string_view limit) const;
  Response get(const Object& object, const Request& request, std::string_view version) const;
  void store(const std::string& key, Buffer bytes, std::string writer);

  Response handle_s3(const Request& request, const std::string& path, Query query);
  Response list_s3(Query query) const;
  Response multipart(const std::string& key, const Request& request, Query query);
  // simulated_clouds_testing.cc
  Response handle_azure(const Request& request, const std::string& path, Query query);
  Response list_azure(Query query) const;
  Response put_azure(const std::string& key, const Request& request, Query query);
  Response handle_gcs(const Request& request, const std::string& path, Query query);
  Response list_gcs(Query query) const;
  Response put_gcs(const Request& request, Query query);
  Response resume_gcs(const Request& request, const std::string& id);
  std::string gcs_resource(const std::string& key) const;

  async::Runtime& runtime_;
  const StoreKind kind_;
  std::map<std::string, Object> objects_;
  std::map<std::string, Upload> uploads_;
  std::map<std::string, std::map<std::string, Buffer>> blocks_;  // uncommitted, by key and ID
  std::map<std::string, int64_t> expiry_of_key_ = {{"server-key", INT64_MAX}};
  std::map<std::string, int> faults_in_a_row_;
  int next_id_ = 0;
};

}  // namespace strom::objectstore

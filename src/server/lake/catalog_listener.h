// CatalogListener: where this process serves the built-in Iceberg catalog, and whether it can vend
// credentials. The HTTP port opens after the server has started, and reports here. Any thread.
#pragma once

#include <mutex>
#include <optional>

#include "async/net.h"
#include "model/catalog_keys.h"
#include "model/properties.h"

namespace strom::server {

class CatalogListener {
 public:
  struct Facts {
    std::optional<async::Address> address;  // It is absent if this process serves no catalog.
    bool https = false;
    bool needs_login = false;
  };

  void set_catalog(Facts facts) {
    const std::scoped_lock lock(mutex_);
    facts_ = std::move(facts);
  }

  // `own_host` is the name by which the client knows this server. It replaces a wildcard address.
  void report_catalog(const std::string& own_host, model::Properties& properties) const {
    const std::scoped_lock lock(mutex_);
    if (facts_.needs_login) properties.set(model::kCatalogLoginKey, "true");
    if (!facts_.address) return;
    async::Address address = *facts_.address;
    if (address.host.find_first_not_of("0.:") == std::string::npos) address.host = own_host;
    properties.set(model::kCatalogUrlKey,
                   (facts_.https ? "https://" : "http://") + address.to_string() + "/iceberg");
  }

  void set_sts_status(Status status, async::Instant now) {
    const std::scoped_lock lock(mutex_);
    sts_status_ = std::move(status);
    sts_status_expires_ = now + kStsStatusLifetime;
  }

  Status sts_status(async::Instant now) const {
    const std::scoped_lock lock(mutex_);
    return now < sts_status_expires_ ? sts_status_ : Status();
  }

 private:
  // Only an engine's request calls STS, so a failure must stop counting when no engine asks any more.
  static constexpr async::Duration kStsStatusLifetime = std::chrono::minutes(10);

  mutable std::mutex mutex_;
  Facts facts_;
  Status sts_status_;
  async::Instant sts_status_expires_;
};

}  // namespace strom::server

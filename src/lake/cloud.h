// Cloud: what the client of a catalog service needs from its process, without depending on the AWS libraries.
// tier/aws_cloud.h implements it. Calls block; any thread except an event loop.
#pragma once

#include <chrono>
#include <memory>

#include "lake/store.h"
#include "model/properties.h"
#include "webclient/http.h"

namespace strom::lake {

// `options` are catalog options under Iceberg's names. They take precedence over the process's own settings.
class Cloud {
 public:
  virtual ~Cloud() = default;

  // Contacts nothing. Invalid options are reported by the store's calls.
  virtual std::shared_ptr<Store> open_store(const model::Properties& options) = 0;
  // Adds the headers of AWS Signature Version 4 to a request that has no Authorization header.
  virtual Status sign(webclient::HttpRequest& request, const model::Properties& options) = 0;
  // Waits before a retry.
  virtual void pause(std::chrono::milliseconds time) = 0;
};

}  // namespace strom::lake

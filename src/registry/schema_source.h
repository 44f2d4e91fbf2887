// SchemaSource: finds the schema that a record's ID names, in an existing registry or in the built-in one.
// The calls block, so they run on a thread that is not an event loop, one at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "registry/schema_text.h"

namespace strom::client {
class Connection;
}  // namespace strom::client

namespace strom::registry {

class SchemaSource {
 public:
  virtual ~SchemaSource() = default;

  // Returns nothing only if the registry says that it has no such ID. Any error means that the answer is
  // unknown, so retry later and never count the record as bad: the registry is unreachable, refuses the
  // login, or gives an invalid response. Each request times out after 10 s. Nothing is cached.
  virtual Result<std::optional<SchemaText>> find(int32_t id) = 0;
  // Returns the ID of a subject's latest version, or nothing if the subject has none.
  virtual Result<std::optional<int32_t>> latest_id(const std::string& subject) = 0;
};

struct SchemaSourceOptions {
  std::string url = {};               // If it is empty, the built-in registry is used.
  std::string credentials_path = {};  // read for each request
  std::string ca_path = {};
  std::string credentials_setting = "strom.registry.credentials.path";  // what errors call that path
};

// Sends no request. `connection` outlives the source. Fails with kInvalidConfig.
Result<std::unique_ptr<SchemaSource>> open_schema_source(SchemaSourceOptions options,
                                                         client::Connection& connection);
// The same for options with a URL.
Result<std::unique_ptr<SchemaSource>> open_external_source(SchemaSourceOptions options);

}  // namespace strom::registry

// SubjectImport: brings the schemas of a restored topic into a running cluster's registry. Records name their
// schemas by ID, so the IDs must stay. Blocks; the thread of a command. Fluss has no counterpart.
#pragma once

#include <functional>

#include "rpc/api.h"
#include "rpc/typed.h"
#include "server/storage/archive.h"

namespace strom::server::backup {

struct SubjectImport {
  // Sends a request to the active coordinator, and returns the body of its response.
  std::function<Result<Slice>(rpc::ApiKey, rpc::Payload)> ask;
  const Nodes& nodes;  // of the copy's checkpoint
  std::string old_topic;
  std::string new_topic;

  // Returns the new names of the topic's subjects. Fails with kInvalidConfig if one of their IDs or versions,
  // or of those that they refer to, stands for another schema in the cluster. Changes nothing.
  Result<std::vector<std::string>> check() const;
  // Adds what the registry lacks. It can be repeated.
  Status run() const;
};

}  // namespace strom::server::backup

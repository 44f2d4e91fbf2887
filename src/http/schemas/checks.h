// What a request has `strom-lake check-schema` do with a schema. Lives on: the registry's loop. Format:
// docs/formats/schema-registry.md.
#pragma once

#include <set>

#include "http/schemas/call.h"

namespace strom::http::schemas {

struct CheckRequest {
  bool normalize = false;
  Versions versions = {};  // to compare with
  std::string level = "NONE";
  bool lenient = false;
  std::set<std::string> reserved = {};  // fields that the schema must not have
};

struct Checked {
  proto::PbRegistrySchema schema;  // as it would be stored
  std::vector<std::string> conflicts = {};
  std::optional<std::string> invalid = std::nullopt;  // why it is refused as a new schema
  bool opaque = false;                                // It cannot be parsed, and was not compared.

  Error refusal() const;
};

// Also gives the references their IDs. An invalid schema is no error.
async::Task<Result<Checked>> check(Call& call, proto::PbRegistrySchema schema, CheckRequest request);

// Returns the numbers of those `versions` that equal the schema once Protobuf files are sorted and Avro
// references are inlined. `stored` has their schemas, and the references of `schema` have IDs.
async::Task<Result<std::set<int32_t>>> find_equivalent(Call& call, proto::PbRegistrySchema schema,
                                                       Versions versions, Schemas stored);

// Returns an Avro schema with the types of its references defined in it. `stored` has those.
async::Task<Result<std::string>> resolved_text(Call& call, int32_t id, Schemas stored);

}  // namespace strom::http::schemas

// Opens the codec of the schema registry that the flags name.
#pragma once

#include "cli/data/registry_arguments.h"
#include "cli/session.h"
#include "ingest/topic/record_codec.h"

namespace strom::app {

// Sends no request. `session` outlives the codec.
inline Result<ingest::topic::RecordCodec> open_record_codec(const RegistryArguments& arguments,
                                                            Session& session) {
  auto source = registry::open_schema_source(
      {arguments.url, arguments.credentials_file, arguments.ca_file, "--registry-credentials-file"},
      session.connection());
  if (source.ok()) return ingest::topic::RecordCodec(*std::move(source));
  return make_error(ErrorCode::kInvalidConfig,
                    "--registry: expected one http[s]://HOST[:PORT][/PATH], with any login in "
                    "--registry-credentials-file");
}

}  // namespace strom::app

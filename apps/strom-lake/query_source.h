// What the commands that query tables share.
#pragma once

#include "base/quantity.h"
#include "cli/session.h"
#include "lake_options.h"
#include "scan/source.h"

namespace strom::app {

// Warnings go to standard error. The session outlives the source.
inline Result<scan::Source> query_source(Session& session, const ServerArguments& server,
                                         const LakeArguments& lake) {
  return scan::Source{
      .runtime = session.runtime(),
      .connection = session.connection(),
      .options = STROM_TRY(load_lake_options(lake)),
      .timeout = STROM_TRY(parse_timeout(server)),
      .warn = [](const std::string& text) { fmt::print(stderr, "warning: {}\n", text); },
      .on_wait = [](const Error& error) { fmt::print(stderr, "warning: {}; retrying\n", error.message); }};
}

}  // namespace strom::app

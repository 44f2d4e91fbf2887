#include "strom/backup/lake_rebase.h"

#include <csignal>

#include "coordinator/lake/config.h"
#include "process/executable.h"
#include "process/run.h"
#include "strom/server/lake_requests.h"

namespace strom::app {

namespace {

process::Message rebase_request(const model::LakeRebase& request) {
  constexpr std::string_view kModes[] = {"import", "relocate", "discard"};  // in the order of Mode
  return {{"mode", kModes[static_cast<size_t>(request.mode)]},
          {"dry_run", request.dry_run},
          {"owner", request.owner},
          {"node", request.node.to_json()},
          {"remote_dir", request.remote_dir},
          {"copy", request.copy},
          {"description", request.description},
          {"objects", request.objects}};
}

Result<model::LakeRebased> rebase_response(const process::Message& response) {
  STROM_TRY(process::response_status(response));
  return model::LakeRebased{.files = response.at("files"),
                            .bytes = response.at("bytes"),
                            .has_moved = response.at("has_moved"),
                            .damage = response.at("damage")};
}

}  // namespace

Result<model::LakeRebased> rebase_lake_table(const Options& options, const std::string& remote_root,
                                             const model::LakeRebase& request) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  const coordinator::LakeConfig lake(options, remote_root, true);
  const process::ChildOutcome outcome = STROM_TRY(process::run_child(
      {.command = {STROM_TRY(process::find_strom_lake(options.get(option::kLakeExecutable))), "rebase"},
       .input = lake_table_request(rebase_request(request), request.table, lake.child_options())}));
  Result<model::LakeRebased> rebased =
      outcome.output.empty()
          ? make_error(ErrorCode::kUnknownServerError, "strom-lake rebase exited with {}: {}", outcome.exit,
                       outcome.last_error_line)
          : process::read_response(outcome.output, rebase_response);
  if (rebased.ok()) return rebased;
  return in_context(rebased.error(), "the lake table of {}", request.table.path);
}

}  // namespace strom::app

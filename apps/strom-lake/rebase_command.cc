// strom-lake rebase: imports, relocates or discards one lake table for a restore.
// docs/formats/lake-children.md has the protocol.
#include <csignal>

#include <sys/prctl.h>

#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/lake_rebase.h"

namespace strom::app {

namespace {

Result<model::LakeRebase> piped_rebase(const process::Message& request) {
  using enum model::LakeRebase::Mode;
  const std::string mode = request.at("mode");
  if (mode != "import" && mode != "relocate" && mode != "discard")
    return make_error(ErrorCode::kInvalidConfig, "invalid mode '{}'; valid values: import, relocate, discard",
                      mode);
  return model::LakeRebase{
      .mode = mode == "import"     ? kImport
              : mode == "relocate" ? kRelocate
                                   : kDiscard,
      .dry_run = request.at("dry_run"),
      .table = STROM_TRY(piped_table(request)),
      .owner = request.at("owner"),
      .node = STROM_TRY(model::LakeTableNode::parse_json(request.at("node").get<std::string>())),
      .remote_dir = request.at("remote_dir"),
      .copy = request.at("copy"),
      .description = request.at("description"),
      .objects = request.at("objects").get<std::map<std::string, std::string>>()};
}

Result<process::Message> respond_to_rebase(const process::Message& request) {
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 8});
  const model::LakeRebased rebased = STROM_TRY(tier::rebase_lake_table(
      runtime, STROM_TRY(parse_piped_options(request)), STROM_TRY(piped_rebase(request))));
  return process::Message{{"files", rebased.files},
                          {"bytes", rebased.bytes},
                          {"has_moved", rebased.has_moved},
                          {"damage", rebased.damage}};
}

}  // namespace

Command add_rebase_command(CLI::App& app) {
  app.add_subcommand("rebase", "Import or relocate a lake table. A restore runs this.");
  return [] {
    // The child of a restore that was killed must not compete with that of the next one.
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    return process::serve_call(respond_to_rebase);
  };
}

}  // namespace strom::app

// CopySource: the checkpoint of a backup copy from which a command restores, and the steps that `cluster
// restore --from` and `table restore` share. Blocks; the command's thread.
#pragma once

#include <CLI/CLI.hpp>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "cli/output/report.h"
#include "server/backup/restore_files.h"

namespace strom::app {

struct CopyArguments {
  std::string from;
  std::string at;
};

// Adds --from and --at, and returns the first.
CLI::Option* add_copy_options(CLI::App& command, CopyArguments& arguments);
// Adds --config and -D.
void add_config_options(CLI::App& command, std::vector<std::string>& files,
                        std::vector<std::string>& overrides, std::string help);

class CopySource {
 public:
  // `options` are those of the cluster that gets the tables. Without --at, it reads the checkpoint
  // `preferred` if the copy still has it, or else the newest. `runtime` outlives the result.
  static Result<CopySource> open(async::Runtime& runtime, const CopyArguments& arguments,
                                 const Options& options,
                                 std::optional<model::Timestamp> preferred = std::nullopt);

  const backup_copy::Vault& vault() const { return vault_; }
  const backup_copy::Checkpoint& checkpoint() const { return checkpoint_; }

  // A clone or a restored copy may have written into the directory of its original. If the checkpoint is of
  // such a relative of `cluster`, and --at did not name it exactly, this goes back to the cluster's own and
  // returns true. It warns of a relative's checkpoint either way.
  Result<bool> prefer_checkpoint_of(const backup_copy::Identity& cluster);
  // Warns if the checkpoint is not of the cluster that has marked the directory, or follows that of a clone.
  void warn_of_guest() const;

  // These two show their progress on a terminal. See CopiedTables.
  Result<std::vector<std::string>> verify(server::backup::CopiedTables& tables) const;
  Status write(server::backup::CopiedTables& tables) const;
  // Creates the lake tables, or with `dry_run` only checks that their names are free.
  Status import_lakes(const Options& options, const std::string& remote_root,
                      std::vector<model::LakeRebase> imports, bool dry_run) const;
  // Adds the facts that say which state is restored.
  void describe(Report& report) const;

 private:
  CopySource(async::EventLoop& loop, std::string address, backup_copy::Vault vault)
      : loop_(loop), address_(std::move(address)), vault_(std::move(vault)) {}

  void warn_of_relative(const backup_copy::Identity& expected, std::string_view outcome) const;

  async::EventLoop& loop_;
  std::string address_;
  backup_copy::Vault vault_;
  backup_copy::Checkpoint checkpoint_;
  bool is_named_exactly_ = false;
};

}  // namespace strom::app

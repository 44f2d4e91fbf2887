// strom backup list and strom backup verify: the checkpoints of a copy. They need no server.
#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "backup_copy/run.h"
#include "backup_copy/verify.h"
#include "cli/file_access.h"
#include "cli/option_sources.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "strom/backup/commands.h"
#include "text/progress.h"

namespace strom::app {

namespace {

struct InspectCopyArguments {
  std::string copy;
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
  bool only_newest = false;
  Output output = Output::kTable;
};

struct OpenedCopy {
  async::Runtime& runtime;
  const backup_copy::Vault& vault;
  std::vector<model::Timestamp> times;  // never empty
};

using CopyInspection = Status (*)(const InspectCopyArguments&, const OpenedCopy&);

Status inspect_copy(const InspectCopyArguments& arguments, CopyInspection inspect) {
  const Options options = STROM_TRY(read_options(arguments.configs, arguments.overrides));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  async::EventLoop& loop = runtime.loop(0);
  const backup_copy::Vault vault = STROM_TRY(backup_copy::Vault::open(runtime, arguments.copy, options));
  auto times = STROM_TRY(async::run_blocking(loop, [&] { return vault.list(loop); }));
  if (times.empty()) return vault.no_checkpoint();
  if (arguments.only_newest) times = {times.back()};
  return inspect(arguments, {runtime, vault, std::move(times)});
}

Status list_copy(const InspectCopyArguments& arguments, const OpenedCopy& copy) {
  async::EventLoop& loop = copy.runtime.loop(0);
  Report report(arguments.output, stdout);
  report.begin_list("checkpoints", {"checkpoint", "recovery_point", "tables", "files", "bytes"});
  Status outcome;
  for (const model::Timestamp time : copy.times) {
    const auto checkpoint = async::run_blocking(loop, [&] { return copy.vault.read(loop, time); });
    if (checkpoint.cause() == Cause::kNotFound) continue;  // It has just expired.
    if (!checkpoint.ok()) {
      outcome = checkpoint.error();
      continue;
    }
    const auto is_users = [](const backup_copy::TableCopy& one) {
      return one.path.database != model::kSystemDatabase;
    };
    const std::vector<const backup_copy::File*> files = checkpoint->all_files();
    uint64_t bytes = 0;
    for (const backup_copy::File* file : files) bytes += file->content.size;
    report.entry({time_text(time), time_text(checkpoint->recovery_point),
                  std::ranges::count_if(checkpoint->tables, is_users), files.size(), bytes});
  }
  report.end_list();
  report.finish();
  return outcome;
}

Status report_copy_damage(const OpenedCopy& copy, backup_copy::Verification found) {
  const auto is_damaged = [](const backup_copy::VerifiedCheckpoint& one) { return !one.damage.empty(); };
  const auto last = std::find_if(found.checkpoints.rbegin(), found.checkpoints.rend(), is_damaged);
  if (last == found.checkpoints.rend()) return {};
  async::EventLoop& loop = copy.runtime.loop(0);
  const std::string note = fmt::format("{}/{:016x}", backup_copy::kDamagedDir, copy.runtime.random());
  Status noted;
  if (!found.damaged.empty()) {
    warn_of_ownership({copy.vault.root()});
    noted = async::run_blocking(loop, [&] { return write_note(copy.vault, loop, note, found.damaged); });
  }
  return make_error(ErrorCode::kCorruptRecord, "{} of {} checkpoints cannot be restored in full: {}\n{}",
                    std::ranges::count_if(found.checkpoints, is_damaged), found.checkpoints.size(),
                    last->damage,
                    noted.ok() ? "The next `strom backup copy` repairs the files that the cluster still uses"
                               : "Failed to mark the files for repair: " + noted.error().message);
}

Status verify_copy(const InspectCopyArguments& arguments, const OpenedCopy& copy) {
  async::EventLoop& loop = copy.runtime.loop(0);
  backup_copy::Progress progress;
  text::Progress line("verified", "MB");
  const auto show = [&] {
    line.show(progress.bytes / 1'000'000, std::nullopt);
    return Status();
  };
  backup_copy::Verification found = STROM_TRY(async::run_blocking(
      loop, [&] { return backup_copy::verify(copy.vault, loop, copy.times, progress, show); }));
  line.clear();
  Report report(arguments.output, stdout);
  report.fact("files", progress.total_files);
  report.fact("bytes", progress.total_bytes);
  report.begin_list("checkpoints", {"checkpoint", "state", "corrupt_files"});
  for (const backup_copy::VerifiedCheckpoint& one : found.checkpoints)
    report.entry({time_text(one.time), one.damage.empty() ? "ok" : "corrupt", one.damaged_files});
  report.end_list();
  report.finish();
  return report_copy_damage(copy, std::move(found));
}

std::pair<CLI::App*, Command> add_copy_inspection(CLI::App* command, CopyInspection inspect) {
  auto arguments = std::make_shared<InspectCopyArguments>();
  command->add_option("COPY", arguments->copy, "The destination of `strom backup copy`.")->required();
  command->add_flag("--newest", arguments->only_newest, "Only the newest checkpoint.");
  add_repeated(*command, "--config", arguments->configs,
               "A server's configuration file, for its object store's options; may be repeated.")
      ->check(CLI::ExistingFile);
  add_repeated(*command, "-D", arguments->overrides,
               "Set an option (key=value), taking precedence over the configuration file; may be repeated.");
  add_output_option(*command, arguments->output);
  return {command, [=] { return run_command(*command, [&] { return inspect_copy(*arguments, inspect); }); }};
}

}  // namespace

std::pair<CLI::App*, Command> add_list_copy_command(CLI::App& backup) {
  return add_copy_inspection(backup.add_subcommand("list", "List the checkpoints of a copy."), list_copy);
}

std::pair<CLI::App*, Command> add_verify_copy_command(CLI::App& backup) {
  return add_copy_inspection(
      backup.add_subcommand("verify",
                            "Read all files of a copy, and mark corrupt ones for the next copy to repair."),
      verify_copy);
}

}  // namespace strom::app

#include "strom/backup/copy_source.h"

#include <fmt/ranges.h>

#include "admin/log_positions.h"
#include "base/contains.h"
#include "cli/commands.h"
#include "strom/backup/lake_rebase.h"
#include "text/progress.h"

namespace strom::app {

namespace {

server::backup::CopiedTables::OnProgress megabytes_on(text::Progress& line) {
  return [&line](const backup_copy::Progress& progress) {
    const auto total = static_cast<double>(std::max<uint64_t>(progress.total_bytes, 1));
    line.show(progress.bytes / 1'000'000, static_cast<double>(progress.bytes) / total);
  };
}

}  // namespace

CLI::Option* add_copy_options(CLI::App& command, CopyArguments& arguments) {
  CLI::Option* from =
      command
          .add_option("--from", arguments.from,
                      "Location that `strom backup copy` has filled: a directory, or a URI such as "
                      "s3://BUCKET/PREFIX.")
          ->option_text("COPY")
          ->check([](const std::string& value) { return value.empty() ? "the location is empty" : ""; });
  command
      .add_option(
          "--at", arguments.at,
          "Use the copy's last checkpoint from before this time, such as 2026-03-01T12:00:00Z or -2h, "
          "instead of its newest.")
      ->option_text("TIME")
      ->check([](const std::string& value) { return value.empty() ? "the time is empty" : ""; })
      ->needs(from);
  return from;
}

void add_config_options(CLI::App& command, std::vector<std::string>& files,
                        std::vector<std::string>& overrides, std::string help) {
  add_repeated(command, "--config", files, std::move(help))->check(CLI::ExistingFile);
  add_repeated(command, "-D", overrides,
               "Set an option (key=value), taking precedence over the configuration file; may be repeated.");
}

Result<CopySource> CopySource::open(async::Runtime& runtime, const CopyArguments& arguments,
                                    const Options& options, std::optional<model::Timestamp> preferred) {
  std::optional<model::Timestamp> at;
  if (!arguments.at.empty()) {
    const auto time = admin::parse_point_in_time(arguments.at, model::Timestamp(runtime.clock().wall_ms()));
    if (!time) {
      return make_error(ErrorCode::kInvalidConfig,
                        "--at: expected a time such as 2026-03-01T12:00:00Z or -2h, found '{}'",
                        arguments.at);
    }
    at = model::Timestamp(*time);
  }
  async::EventLoop& loop = runtime.loop(0);
  CopySource source(loop, arguments.from,
                    STROM_TRY(backup_copy::Vault::open(runtime, arguments.from, options)));
  if (!at && preferred &&
      contains(STROM_TRY(async::run_blocking(loop, [&] { return source.vault_.list(loop); })), *preferred))
    at = preferred;
  source.checkpoint_ = STROM_TRY(async::run_blocking(loop, [&] { return source.vault_.choose(loop, at); }));
  source.is_named_exactly_ = at == source.checkpoint_.time;
  return source;
}

void CopySource::warn_of_relative(const backup_copy::Identity& expected, std::string_view outcome) const {
  fmt::print(stderr, "warning: the checkpoint of {} belongs to {} in {}, not to {}; {}--at chooses another\n",
             time_text(checkpoint_.time), expected.describe(backup_copy::Identity(checkpoint_)),
             fmt::join(checkpoint_.roots, ", "), expected.name(), outcome);
}

Result<bool> CopySource::prefer_checkpoint_of(const backup_copy::Identity& cluster) {
  if (cluster.owns(backup_copy::Identity(checkpoint_)) || !cluster.name().starts_with(checkpoint_.cluster))
    return false;
  std::optional<backup_copy::Checkpoint> own;
  if (!is_named_exactly_)
    own = STROM_TRY(
        async::run_blocking(loop_, [&] { return vault_.last_of(loop_, cluster, checkpoint_.time); }));
  warn_of_relative(cluster, own ? "this cluster's last one is used, and " : "");
  if (own) checkpoint_ = std::move(*own);
  return own.has_value();
}

void CopySource::warn_of_guest() const {
  const auto marker = async::run_blocking(loop_, [&] { return vault_.owner(loop_); });
  const std::string owner = marker.ok() ? marker->value_or("") : "";
  const backup_copy::Identity own(checkpoint_);
  if (owner.empty() || own.answers_to(owner)) {
    // Clones that take turns show in the last few checkpoints.
    constexpr size_t kComparedCheckpoints = 10;
    auto times = async::run_blocking(loop_, [&] { return vault_.list(loop_); });
    if (!times.ok()) return;
    std::erase_if(*times, [this](model::Timestamp time) { return time >= checkpoint_.time; });
    for (size_t i = 1; i <= std::min(times->size(), kComparedCheckpoints); ++i) {
      const auto other =
          async::run_blocking(loop_, [&] { return vault_.read(loop_, (*times)[times->size() - i]); });
      if (!other.ok() || backup_copy::Identity(*other).name() != own.name() ||
          own.owns(backup_copy::Identity(*other)))
        continue;
      fmt::print(stderr,
                 "warning: the checkpoint of {} does not continue that of {}, which is of {}; --at chooses "
                 "another\n",
                 time_text(checkpoint_.time), time_text(other->time),
                 own.describe(backup_copy::Identity(*other)));
      break;
    }
    return;
  }
  backup_copy::Identity expected(owner, {}, "");
  expected.take_over(model::Timestamp(INT64_MAX));  // Any run may have been its own.
  const auto last =
      async::run_blocking(loop_, [&] { return vault_.last_of(loop_, expected, checkpoint_.time); });
  warn_of_relative(
      expected, last.ok() && *last ? fmt::format("its last is of {}, and ", time_text((*last)->time)) : "");
}

Result<std::vector<std::string>> CopySource::verify(server::backup::CopiedTables& tables) const {
  text::Progress line("verified", "MB");
  return async::run_blocking(loop_, [&] { return tables.verify(megabytes_on(line)); });
}

Status CopySource::write(server::backup::CopiedTables& tables) const {
  text::Progress line("restored", "MB");
  return async::run_blocking(loop_, [&] { return tables.write(megabytes_on(line)); });
}

Status CopySource::import_lakes(const Options& options, const std::string& remote_root,
                                std::vector<model::LakeRebase> imports, bool dry_run) const {
  text::Progress line(dry_run ? "checked" : "restored", "lake tables");
  for (size_t i = 0; i < imports.size(); ++i) {
    line.show(i, static_cast<double>(i) / static_cast<double>(imports.size()));
    imports[i].dry_run = dry_run;
    imports[i].copy = address_;
    STROM_TRY(rebase_lake_table(options, remote_root, imports[i]));
  }
  return {};
}

void CopySource::describe(Report& report) const {
  report.fact("copy", vault_.root());
  report.fact("checkpoint", time_text(checkpoint_.time));
  report.fact("recovery_point", time_text(checkpoint_.recovery_point));
}

}  // namespace strom::app

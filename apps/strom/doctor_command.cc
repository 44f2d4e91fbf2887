// strom doctor: examines a running cluster and prints the findings. doctor_store.cc has `--store`.
#include "base/quantity.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/session.h"
#include "doctor/examine.h"
#include "json/json.h"
#include "strom/commands.h"
#include "strom/doctor_store.h"

namespace strom::app {

namespace {

struct DoctorArguments {
  ServerArguments server;
  Output output = Output::kTable;
  bool strict = false;
  StoreToCheck store;
  std::string max_bucket_size = format_memory_size(doctor::Thresholds().bucket_bytes);
  int32_t max_replicas = doctor::Thresholds().replicas_per_server;
  std::string max_upload_backlog = format_memory_size(doctor::Thresholds().upload_backlog_bytes);
  std::string max_lake_lag = format_duration(doctor::Thresholds().lake_lag);
};

template <class T>
Result<T> named_flag(std::string_view flag, Result<T> value) {
  if (value.ok()) return value;
  return in_context(value.error(), "{}", flag);
}

Result<doctor::Thresholds> doctor_thresholds(const DoctorArguments& arguments) {
  const int64_t bucket =
      STROM_TRY(named_flag("--max-bucket-size", parse_memory_size(arguments.max_bucket_size)));
  const int64_t backlog =
      STROM_TRY(named_flag("--max-upload-backlog", parse_memory_size(arguments.max_upload_backlog)));
  const Millis lag = STROM_TRY(named_flag("--max-lake-lag", parse_duration(arguments.max_lake_lag)));
  return doctor::Thresholds{bucket, arguments.max_replicas, backlog, lag};
}

Status print_findings(Output output, const doctor::Findings& findings) {
  Json report{{"findings", Json::array()}, {"advice", Json::array()}};
  std::string found;
  std::string advice;
  for (const doctor::Finding& finding : findings) {
    const bool is_advice = finding.level == doctor::Level::kAdvice;
    std::string& text = is_advice ? advice : found;
    Json& list = report[is_advice ? "advice" : "findings"];
    list.push_back({{"level", to_string(finding.level)},
                    {"check", finding.check},
                    {"message", finding.message},
                    {"remedy", finding.remedy}});
    std::string message = finding.message;
    std::ranges::replace_if(message, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
    text += fmt::format("{}{} [{}] {}\n    {}\n", text.empty() ? "" : "\n", to_string(finding.level),
                        finding.check, message, finding.remedy);
  }
  if (output == Output::kJson) return write_out(stdout, json::print(report, {.indent = 2}) + '\n');
  STROM_TRY(write_out(stdout, found.empty() ? "no findings\n" : found));
  (void)write_out(stderr, advice);  // A closed standard error must not change the exit status.
  return {};
}

Status run_doctor(const DoctorArguments& arguments, Session& session) {
  const doctor::Thresholds limits = STROM_TRY(doctor_thresholds(arguments));
  const Millis timeout = STROM_TRY(parse_timeout(arguments.server));
  // --timeout limits each request, not the whole examination.
  const auto examine = [&](async::Deadline) {
    return doctor::examine(session.connection(), limits, timeout, {});
  };
  const doctor::Findings findings = STROM_TRY(session.run(examine));
  STROM_TRY(print_findings(arguments.output, findings));
  const auto errors = std::ranges::count(findings, doctor::Level::kError, &doctor::Finding::level);
  const auto warnings = std::ranges::count(findings, doctor::Level::kWarning, &doctor::Finding::level);
  if (errors == 0 && (warnings == 0 || !arguments.strict)) return {};
  return make_error(ErrorCode::kInvalidConfig, "checks failed: errors={} warnings={}", errors, warnings);
}

}  // namespace

Command add_doctor_command(CLI::App& app) {
  auto arguments = std::make_shared<DoctorArguments>();
  CLI::App* command = app.add_subcommand("doctor",
                                         "Check a running cluster for faults and risky settings, and print a "
                                         "remedy for each. With --store, check an object store instead.");
  add_server_options(*command, arguments->server);
  add_output_option(*command, arguments->output);
  command->add_flag("--strict", arguments->strict, "Exit with status 1 for warnings, not only for errors.");
  command
      ->add_option("--max-bucket-size", arguments->max_bucket_size,
                   "Bucket size above which a table has too few buckets.")
      ->capture_default_str();
  command
      ->add_option("--max-replicas", arguments->max_replicas,
                   "Number of replicas above which a server has too many.")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command
      ->add_option("--max-upload-backlog", arguments->max_upload_backlog,
                   "Upload backlog of a table above which it is reported.")
      ->capture_default_str();
  command
      ->add_option("--max-lake-lag", arguments->max_lake_lag,
                   "Time by which a lake table may miss its freshness before it is reported.")
      ->capture_default_str();
  const CLI::Option* store = add_store_to_check(*command, arguments->store);
  return [=, of_cluster = with_session(command, arguments, run_doctor).second] {
    if (store->count() == 0) return of_cluster();
    return run_command(*command,
                       [&] { return check_store(arguments->store, arguments->output, arguments->strict); });
  };
}

}  // namespace strom::app

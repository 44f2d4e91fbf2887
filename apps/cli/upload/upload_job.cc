#include "cli/upload/upload_job.h"

#include "base/display_text.h"
#include "cli/commands.h"
#include "cli/data/load_options.h"
#include "json/json.h"
#include "load/load_file.h"
#include "process/child.h"
#include "rpc/login_properties.h"

namespace strom::app {

namespace {

constexpr size_t kMaxUploadErrorBytes = 1500;
constexpr int kMaxPreviewRows = 1000;

// Throws CLI::Error.
void parse_upload_arguments(UploadJob& job) {
  // Setting up the parser would cost more than writing one row.
  if (job.arguments.size() == 1 && job.arguments[0] == "--format=json") {
    job.file.format = load::FileFormat::kJson;
    return;
  }
  CLI::App options;
  add_file_options(options, job.file, "");
  options.add_flag("--json-as-text", job.file.read.json_as_text);
  add_list(options, "--columns", job.columns);
  add_list(options, "--primary-key", job.primary_key);
  add_list(options, "--partition-by", job.partition_keys);
  add_repeated(options, "--column", job.column_types);
  options.add_flag("--check", job.check);
  options.add_option("--limit", job.limit)->check(CLI::Range(0, kMaxPreviewRows));
  options.add_flag("--partial", job.partial);
  options.add_flag("--if-absent", job.if_absent);
  options.add_flag("--if-exists", job.if_exists);
  add_repeated(options, "--if-match", job.if_match);
  options.parse(std::vector<std::string>(job.arguments.rbegin(), job.arguments.rend()));
}

}  // namespace

Result<UploadJob> UploadJob::parse(const std::string& text) {
  try {
    const UploadJson json = json::parse_or_null<UploadJson>(text);
    UploadJob job;
    json.at("action").get_to(job.action);
    json.at("table").get_to(job.table);
    json.at("key").get_to(job.key);
    job.check_first = json.value("check_first", false);
    json.at("server").get_to(job.server.servers);
    json.at("parent").get_to(job.parent);
    json.at("memory_bytes").get_to(job.memory_bytes);
    json.at("arguments").get_to(job.arguments);
    json.at("file_name").get_to(job.file.shown_name);
    model::Properties login;
    for (const auto& entry : json.at("login").items())
      login.set(entry.key(), entry.value().get<std::string>());
    job.server.login.resolved = rpc::take_login(login);
    job.file.file = fmt::format("/proc/self/fd/{}", process::kPassedDescriptor);
    parse_upload_arguments(job);
    return job;
  } catch (const CLI::Error& error) {
    return make_error(ErrorCode::kInvalidConfig, "invalid parameter: {}", error.what());
  } catch (const UploadJson::exception&) {
    // Its message could quote the login.
    return Error{ErrorCode::kUnknownServerError,
                 "invalid upload job; strom and strom-lake must have the same version"};
  }
}

UploadJson upload_error(int status, std::string_view message) {
  return {{"error", {{"status", status}, {"message", excerpt(message, kMaxUploadErrorBytes, "\n")}}}};
}

}  // namespace strom::app

// write_upload() of upload_job.h.
#include <fstream>

#include "admin/http_status.h"
#include "auth/crypto.h"
#include "cli/upload/upload_job.h"
#include "load/load_file.h"
#include "load/load_hook.h"

namespace strom::app {

namespace {

// Hashes all that decides which rows a request writes. A retry across an upgrade needs the same value.
Result<std::string> upload_identity(const UploadJob& job, const load::InputFile& file) {
  constexpr size_t kHashedBlockBytes = 64 << 10;
  const auto sha256 = [](std::string_view text) { return auth::digest(auth::Hash::kSha256, text); };
  std::string hash;
  const auto add = [&](std::string_view part) { hash = sha256(hash + sha256(part)); };
  add(job.server.login.resolved->act_as);
  add(job.key);
  add(job.action);
  add(std::to_string(job.arguments.size()));
  for (const std::string& argument : job.arguments) add(argument);
  std::ifstream body(file.arguments().file, std::ios::binary);
  for (std::string block(kHashedBlockBytes, '\0'); body.good();) {
    body.read(block.data(), std::ssize(block));
    add(std::string_view(block).substr(0, static_cast<size_t>(body.gcount())));
  }
  if (body.bad() || !body.eof()) return Error{ErrorCode::kLogStorage, "failed to read the buffered upload"};
  return hash;
}

// The whole body is read first, so that nothing is written if it has a second row.
Result<std::optional<std::string>> load_one_row(const UploadJob& job, const load::InputFile& file,
                                                const model::TableInfo& table, admin::Session& session,
                                                load::LoadHook& hook) {
  if (!table.has_primary_key()) {
    return make_error(ErrorCode::kNonPrimaryKeyTable,
                      "table {} has no primary key, which If-Match and If-None-Match need", table.path);
  }
  if (job.file.dry_run || (job.if_absent && job.action == "delete")) {
    return make_error(
        ErrorCode::kInvalidConfig, "{} is not supported",
        job.file.dry_run ? "a dry run with If-Match or If-None-Match" : "a delete with If-None-Match");
  }
  std::optional<format::RowValue> row;
  hook.take_rows = [&row](std::vector<format::RowValue> rows) { row = std::move(rows.back()); };
  const Status read = job.action == "delete" ? load::delete_file(file, table, session)
                                             : load::upsert_file(file, table, job.columns, session);
  hook.take_rows = nullptr;
  if (!read.ok()) return read.error();
  if (hook.valid_rows != 1 || !row) {
    return make_error(ErrorCode::kInvalidConfig, "a conditional write takes exactly one row, found {}",
                      hook.valid_rows);
  }
  auto conflict = write_if_matching(job, table, *std::move(row), session);
  hook.write_failed = !conflict.ok();
  if (conflict.ok() && !conflict->has_value()) hook.acknowledged = 1;
  return conflict;
}

// Returns the name of the operation. `conflict` is set if the job's condition does not hold.
Result<std::string> load_upload(const UploadJob& job, load::LoadHook& hook,
                                std::optional<std::string>& conflict) {
  const load::InputFile file = STROM_TRY(load::InputFile::open(job.file));
  hook.writer.short_lived = true;
  if (!job.key.empty()) {
    std::string identity = STROM_TRY(upload_identity(job, file));
    hook.writer.repeatable = {.identity = std::move(identity), .pin_schema = job.file.read.skip_bad_rows};
  }
  const auto session = STROM_TRY(open_session(job.server));
  const model::TablePath path = STROM_TRY(parse_table(job.table));
  const model::TableInfo table = STROM_TRY(table_of(*session, path));
  if (job.action == "delete" && !table.schema.auto_increment_columns().empty())
    hook.warnings.push_back(load::kept_row_warning(path));
  if (job.if_absent || job.if_exists) {
    conflict = STROM_TRY(load_one_row(job, file, table, *session, hook));
    if (conflict) return make_error(ErrorCode::kInvalidConfig, "{}; nothing was written", *conflict);
    return std::string(job.action == "delete" ? "delete" : "upsert");
  }
  if (job.action == "delete") {
    STROM_TRY(load::delete_file(file, table, *session));
    return job.action;
  }
  STROM_TRY(table.has_primary_key() ? load::upsert_file(file, table, job.columns, *session)
                                    : load::append_file(file, table, job.columns, *session));
  return std::string(table.has_primary_key() ? "upsert" : "append");
}

int upload_status(ErrorCode code, const load::LoadHook& hook) {
  if (code == ErrorCode::kOutOfOrderSequence) return hook.writer.repeatable ? 409 : 503;
  if (code == ErrorCode::kOperationNotAttempted && hook.writer.repeatable) return 429;
  if (code == ErrorCode::kUnsupportedVersion && hook.write_failed) return 501;
  // The readers use these two codes as well.
  if (code == ErrorCode::kStorage || code == ErrorCode::kUnknownServerError)
    return hook.write_failed ? 500 : 400;
  return admin::http_status(code, admin::kUploadRows);
}

}  // namespace

UploadJson write_upload(UploadJob job) {
  load::LoadHook hook;
  job.file.hook = &hook;
  std::optional<std::string> unmet;
  const auto operation = load_upload(job, hook, unmet);
  if (operation.ok()) {
    if (hook.valid_rows + hook.skipped_rows + job.file.skip_rows == 0)
      hook.warnings.emplace_back(
          "the body has no rows; curl's -d removes line breaks, so use --data-binary for a file");
    return {{"operation", *operation},       {"acknowledged", hook.acknowledged},
            {"valid_rows", hook.valid_rows}, {"skipped_rows", hook.skipped_rows},
            {"dry_run", job.file.dry_run},   {"warnings", hook.warnings}};
  }
  const int status = unmet ? 412 : upload_status(operation.code(), hook);
  const std::string conflict =
      "the table or the server has changed since this Idempotency-Key was first used; no row was written "
      "twice, but some may be missing: ";
  UploadJson body = upload_error(status, (status == 409 ? conflict : "") + operation.error().message);
  body["acknowledged"] = hook.acknowledged;
  body["bad_row"] = nullptr;
  if (hook.stopped_row && status < 500) {
    body["bad_row"] = {{"row", *hook.stopped_row},
                       {"line", hook.stopped_line ? UploadJson(*hook.stopped_line) : UploadJson()}};
    if (hook.acknowledged > 0) {
      hook.warnings.push_back(
          fmt::format("send the corrected body with skip-rows={}, or its first rows are written again, even "
                      "with the same Idempotency-Key",
                      *hook.stopped_row - 1));
    }
  }
  body["warnings"] = hook.warnings;
  return body;
}

}  // namespace strom::app

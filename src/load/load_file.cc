#include "load/load_file.h"

#include <algorithm>

#include "admin/new_table.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "base/options.h"
#include "base/parse_integer.h"
#include "client/append_writer.h"
#include "client/ingest.h"
#include "client/row_mapping.h"
#include "client/upsert_writer.h"
#include "load/file_check.h"
#include "load/load_hook.h"
#include "load/loader.h"
#include "model/writer_ranges.h"
#include "text/byte_stream.h"

namespace strom::load {

using async::Deadline;

namespace {

template <class Writer>
using WriteRows = async::Task<Status> (Writer::*)(std::vector<format::RowValue>, Deadline);

template <class Writer>
Status load_into(Writer& writer, WriteRows<Writer> write, const InputSet& input, const ColumnMatcher& columns,
                 std::string_view done, std::string_view preposition, admin::Session& session) {
  RowWriter rows{.write = [&](std::vector<format::RowValue> some,
                              Deadline until) { return (writer.*write)(std::move(some), until); },
                 .flush = [&](Deadline until) { return writer.flush(until); },
                 .close = [&] { return writer.close(); },
                 .totals = [&] { return writer.totals(); },
                 .done = std::string(done),
                 .where = fmt::format("{} {}", preposition, writer.table().path)};
  if constexpr (std::is_same_v<Writer, client::AppendWriter>) {
    rows.write_block = [&](format::ColumnBlock block, Deadline until) {
      return writer.append_block(std::move(block), until);
    };
  }
  if (const LoadHook* hook = input.arguments().hook; hook != nullptr && hook->take_rows) {
    rows.write = [hook](std::vector<format::RowValue> some, Deadline) {
      hook->take_rows(std::move(some));
      return async::ready<Status>(Status());
    };
  }
  // The writer has made one too, so this cannot fail.
  const client::RowRouter router = client::RowRouter::make(writer.table()).value();
  return Loader(input, columns, writer.table().is_partitioned() ? &router : nullptr, rows, session).run();
}

// It runs on the session's loop.
client::WriterOptions writer_options_of(const InputSet& input, admin::Session& session) {
  const LoadHook* hook = input.arguments().hook;
  client::WriterOptions options = hook != nullptr ? hook->writer : client::WriterOptions();
  async::EventLoop& loop = session.connection().loop();
  const async::Duration timeout = session.timeout();
  // The last partition and the flush must end before the logs may forget the writer.
  const async::Instant last_step = options.short_lived
                                       ? loop.now() + (model::kShortLivedWriters.lifetime - 2 * timeout)
                                       : async::Instant::never();
  options.step_timeout = [&loop, timeout, last_step] {
    return text::interrupted() || loop.now() >= last_step ? async::Duration::zero() : timeout;
  };
  return options;
}

Result<std::unique_ptr<client::UpsertWriter>> open_upsert_writer(const InputSet& input,
                                                                 const model::TableInfo& table,
                                                                 const std::vector<std::string>& columns,
                                                                 admin::Session& session) {
  return session.run([&](Deadline until) {
    return client::UpsertWriter::open(session.connection(), table.path,
                                      {.columns = columns, .writer = writer_options_of(input, session)},
                                      until);
  });
}

Status check_before_creating(const model::TablePath& path, const model::TableDescriptor& descriptor,
                             const InputSet& input, admin::Session& session) {
  const model::TableInfo table{
      .path = path, .schema = descriptor.schema, .partition_keys = descriptor.partition_keys};
  const ColumnMatcher matcher(table.schema, writable_columns(table.schema), ColumnMatcher::Use::kAppend);
  LoadNotices notices;
  const auto limit = table.is_partitioned() ? server_partition_limit(session) : std::nullopt;
  if (const Status checked = check_file(input, matcher, table, notices, limit); !checked.ok())
    return reword(checked.error(), "{}. The table was not created", checked.error().message);
  // The load prints the same warnings.
  if (!input.arguments().dry_run) return {};
  notices.warn_of_changed_values();
  for (const std::string& warning : notices.warnings) fmt::print(stderr, "warning: {}\n", printable(warning));
  return {};
}

Status upsert_with(client::UpsertWriter& writer, const InputSet& input,
                   const std::vector<std::string>& columns, admin::Session& session) {
  const model::Schema& schema = writer.table().schema;
  const ColumnMatcher matcher =
      columns.empty() ? ColumnMatcher(schema, writable_columns(schema), ColumnMatcher::Use::kReplace)
                      : ColumnMatcher(schema, columns, ColumnMatcher::Use::kChosen);
  return load_into(writer, &client::UpsertWriter::upsert_rows, input, matcher, "upserted", "into", session);
}

Status upsert_into_new_table(const InputSet& input, const model::TableInfo& table, admin::Session& session) {
  const auto writer = STROM_TRY(open_upsert_writer(input, table, {}, session));
  STROM_TRY(upsert_with(*writer, input, {}, session));
  const int64_t written = static_cast<int64_t>(writer->totals().rows_written);
  if (const auto warning = session.ask(admin::duplicate_key_warning, table, written))
    fmt::print(stderr, "warning: {}\n", *warning);
  return {};
}

}  // namespace

std::optional<size_t> server_partition_limit(admin::Session& session) {
  const auto set = session.ask(&client::Admin::options);
  if (!set.ok()) return std::nullopt;
  const auto found =
      std::ranges::find(*set, std::string_view("max.partition.num"), &client::ClusterOption::key);
  if (found == set->end() || !found->value)
    return static_cast<size_t>(Options().get(option::kMaxPartitionNum));
  return parse_integer<size_t>(*found->value);
}

Status check_appended_columns(const model::TableInfo& table, const std::vector<std::string>& columns) {
  STROM_TRY(client::columns_of(table, columns));
  for (const model::Column& column : table.schema.columns()) {
    if (columns.empty() || column.type.nullable || contains(columns, column.name)) continue;
    return make_error(ErrorCode::kInvalidTargetColumn, "--columns must include {}, which is NOT NULL",
                      column.name);
  }
  return {};
}

Status append_file(const InputSet& input, const model::TableInfo& table,
                   const std::vector<std::string>& columns, admin::Session& session) {
  STROM_TRY(check_appended_columns(table, columns));
  const auto writer = STROM_TRY(session.run([&](Deadline until) {
    return client::AppendWriter::open(session.connection(), table.path, writer_options_of(input, session),
                                      until);
  }));
  const model::Schema& schema = writer->table().schema;
  const ColumnMatcher matcher =
      columns.empty() ? ColumnMatcher(schema, writable_columns(schema), ColumnMatcher::Use::kAppend)
                      : ColumnMatcher(schema, columns, ColumnMatcher::Use::kChosen);
  return load_into(*writer, &client::AppendWriter::append_rows, input, matcher, "appended", "to", session);
}

Status upsert_file(const InputSet& input, const model::TableInfo& table,
                   const std::vector<std::string>& columns, admin::Session& session) {
  const auto writer = STROM_TRY(open_upsert_writer(input, table, columns, session));
  return upsert_with(*writer, input, columns, session);
}

std::optional<std::string> mirrored_table_warning(const model::TableInfo& table, admin::Session& session) {
  std::string warning = session.run([&](async::Deadline until) {
    return client::client_write_warning(session.connection(), table, until);
  });
  return warning.empty() ? std::nullopt : std::optional(std::move(warning));
}

void warn_of_mirrored_table(const model::TableInfo& table, admin::Session& session) {
  if (const auto warning = mirrored_table_warning(table, session))
    fmt::print(stderr, "warning: {}\n", *warning);
}

std::optional<std::string> kept_row_warning(const model::TableInfo& table) {
  using enum model::DeleteBehavior;
  const auto behavior = table.options.delete_behavior.value_or(table.options.merge_engine ? kIgnore : kAllow);
  if (behavior == kDisable) return std::nullopt;  // The server returns an error.
  if (behavior == kIgnore)
    return fmt::format("no row of {} is deleted, because its {} is ignore", table.path,
                       model::kDeleteBehaviorKey);
  // The protocol allows only partial writes to such a table, and a partial delete keeps a row that has a
  // value.
  if (!table.schema.auto_increment_columns().empty()) {
    return fmt::format(
        "{} has an auto-increment column, so a deleted row stays, with its key and that column; "
        "its other columns become null",
        table.path);
  }
  if (!table.options.kv_ttl || !table.options.lake_enabled) return std::nullopt;
  return fmt::format(
      "{} has a row TTL, and a row that has expired stays in its lake; SQL's DELETE removes that too",
      table.path);
}

Status delete_file(const InputSet& input, const model::TableInfo& table, admin::Session& session) {
  const auto writer = STROM_TRY(open_upsert_writer(input, table, {}, session));
  const model::Schema& schema = writer->table().schema;
  const ColumnMatcher matcher(schema, schema.primary_key(), ColumnMatcher::Use::kChosen);
  return load_into(*writer, &client::UpsertWriter::remove_rows, input, matcher, "deleted", "from", session);
}

Result<std::vector<model::Column>> columns_for_file(InputFile& file, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key) {
  InputSet input(file);
  auto columns = columns_for_file(input, given, key);
  file = input.members()[0].file;  // It now has the inferred layout.
  return columns;
}

Result<std::vector<model::Column>> columns_for_file(InputSet& input, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key) {
  LoadNotices notices;
  auto columns = input.infer_columns(notices);
  if (!columns.ok()) return columns;
  // As numbers, the keys 1.1 and 1.10 would be one.
  for (model::Column& column : *columns) {
    if (input.is_text() && contains(key, column.name) && column.type.root == model::TypeRoot::kDouble)
      column.type = model::DataType::string();
  }
  for (const model::Column& column : given) {
    auto inferred = std::ranges::find(*columns, column.name, &model::Column::name);
    if (inferred == columns->end()) {
      inferred = std::ranges::find(*columns, folded_name(column.name),
                                   [](const model::Column& one) { return folded_name(one.name); });
    }
    if (inferred == columns->end()) {
      columns->push_back(column);
    } else {
      notices.padded_fractions.erase(inferred->name);
      *inferred = column;
    }
  }
  for (const auto& [name, text] : notices.padded_fractions) {
    if (contains(key, name)) continue;
    notices.warnings.push_back(padded_fraction_warning(name, text, "use --column to make it a STRING"));
  }
  for (const std::string& warning : notices.warnings) fmt::print(stderr, "warning: {}\n", printable(warning));
  if (LoadHook* hook = input.arguments().hook) hook->warnings = notices.warnings;
  return columns;
}

Status create_and_load(const model::TablePath& path, const model::TableDescriptor& descriptor,
                       const InputSet& input, admin::Session& session) {
  for (const model::Column& column : descriptor.schema.columns())
    fmt::print("{} {}\n", printable(column.name), printable(column.type.to_string()));
  std::fflush(stdout);
  STROM_TRY(check_before_creating(path, descriptor, input, session));
  if (input.arguments().dry_run) return {};
  model::TableDescriptor kept = descriptor;
  if (!kept.has_primary_key()) admin::keep_rows_by_default(kept.properties);
  const std::string clash =
      STROM_TRY(session.ask(&client::Admin::create_table_with_defaults, path, kept, client::IfExists::kFail));
  if (!clash.empty()) fmt::print(stderr, "warning: {}\n", clash);
  const model::TableInfo table = STROM_TRY(table_of(session, path));
  if (const auto notice = admin::expiry_notice(table)) fmt::print(stderr, "warning: {}\n", *notice);
  const Status loaded = table.has_primary_key() ? upsert_into_new_table(input, table, session)
                                                : append_file(input, table, {}, session);
  if (loaded.ok()) return {};
  return reword(loaded.error(), "created {}, but loading stopped at {}. Load the rest with `strom {}`", path,
                loaded.error().message, table.has_primary_key() ? "upsert" : "append");
}

}  // namespace strom::load

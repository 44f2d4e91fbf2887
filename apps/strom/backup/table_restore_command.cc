// strom table restore: adds one table of a backup copy to a running cluster.
//     check the name -> verify the copy -> reserve IDs -> write the files and the lake table -> attach
#include <set>

#include <fmt/ranges.h>

#include "base/logging.h"
#include "base/strings.h"
#include "cli/file_access.h"
#include "cli/option_sources.h"
#include "cli/session.h"
#include "client/attach_table.h"
#include "coordinator/ingest/store.h"
#include "model/features.h"
#include "model/lake_lineage.h"
#include "model/node_paths.h"
#include "server/backup/restore_copy.h"
#include "server/backup/restore_subjects.h"
#include "server/backup/restore_tables.h"
#include "strom/backup/commands.h"
#include "strom/backup/copy_source.h"
#include "strom/backup/lake_rebase.h"
#include "strom/server/private_files.h"

namespace strom::app {

namespace {

namespace backup = server::backup;
using AttachStep = client::TableAttachment::Action;

struct TableRestoreArguments {
  ServerArguments server;
  std::string table;
  std::string new_name;
  CopyArguments copy;
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
  std::vector<std::string> retention;
  bool dry_run = false;
  bool skip_schemas = false;
  Output output = Output::kTable;
};

bool lets_read(const auth::Acl& acl, const model::TablePath& path) {
  const auth::Resource& on = acl.resource;
  if (acl.operation != auth::Operation::kRead && acl.operation != auth::Operation::kAll) return false;
  return on.type == auth::ResourceType::kCluster || on == auth::Resource::database(path.database) ||
         on == auth::Resource::table(path) ||
         (on.type == auth::ResourceType::kTable && on.name == auth::kWildcard);
}

// ACLs belong to names, so the restored rows may have other readers than they had.
Result<std::string> describe_readers(Session& session, const model::TablePath& path) {
  const auto acls = session.ask(&client::Admin::list_acls, auth::AclFilter());
  if (acls.code() == ErrorCode::kSecurityDisabled) return std::string("everyone");
  std::set<std::string> readers;
  for (const auth::Acl& acl : STROM_TRY(acls)) {
    if (!lets_read(acl, path)) continue;
    const std::string name = acl.principal.type == auth::kWildcard ? "everyone" : acl.principal.to_string();
    readers.insert(acl.host == auth::kWildcard ? name : fmt::format("{} from {}", name, acl.host));
  }
  return fmt::format("{}{}super users", fmt::join(readers, ", "), readers.empty() ? "" : ", ");
}

// A topic with a dot in its name has a table with another name.
Result<model::TablePath> find_table_or_topic(const backup_copy::Checkpoint& checkpoint,
                                             const std::string& name) {
  Result<model::TablePath> parsed = parse_table(name);
  if (parsed.ok() && checkpoint.find_table(*parsed) != nullptr) return parsed;
  for (const auto& [path, table] : STROM_TRY(backup::tables_in(checkpoint.nodes))) {
    const std::string* topic = table.properties.find(model::kKafkaTopicKey);
    if (topic != nullptr && *topic == name) return model::TablePath(path);
  }
  return parsed;
}

// Only these options can change without regard to the table's files.
Status set_retention(const std::vector<std::string>& settings, model::Properties& properties) {
  for (const std::string& setting : settings) {
    const auto [key, value] = STROM_TRY(parse_setting(setting));
    if (key != model::kLogTtlKey && key != model::kAutoPartitionNumRetentionKey &&
        (key != model::kKvTtlKey || !properties.contains(key))) {
      return make_error(ErrorCode::kInvalidConfig,
                        "--set: invalid key '{}'; valid values: {}, {}, and {} if the table has it", key,
                        model::kLogTtlKey, model::kAutoPartitionNumRetentionKey, model::kKvTtlKey);
    }
    properties.set(key, value);
  }
  return {};
}

class TableRestoreRun {
 public:
  TableRestoreRun(const TableRestoreArguments& arguments, Session& session, Options options)
      : arguments_(arguments), session_(session), options_(std::move(options)) {}

  Status run();

 private:
  template <class F>
  auto wait_for(F make) {
    return async::run_blocking(runtime_.loop(0), make);
  }
  Status choose_table();
  Status open_storage();
  Status place_table();
  Status send(AttachStep action, backup::Nodes nodes);
  std::optional<backup::SubjectImport> subjects();
  Status import_lake(bool dry_run);
  Status discard_abandoned_lakes();
  Status verify();
  Status restore();
  Status report();

  const TableRestoreArguments& arguments_;
  Session& session_;
  Options options_;
  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 8, .remote_threads = 8}};
  std::optional<CopySource> source_;
  std::optional<model::TableInfo> old_;
  model::TablePath path_;
  std::unique_ptr<fs::FileSystem> files_;
  client::AttachmentStatus status_;
  std::optional<backup::CopiedTables> tables_;
  std::vector<std::string> subject_names_;
};

Status TableRestoreRun::choose_table() {
  const backup_copy::Checkpoint& checkpoint = source_->checkpoint();
  const model::TablePath old = STROM_TRY(find_table_or_topic(checkpoint, arguments_.table));
  const std::string& name = arguments_.new_name;
  path_ = name.empty() ? old : STROM_TRY(parse_table(name.contains('.') ? name : old.database + "." + name));
  if (checkpoint.find_table(old) == nullptr) {
    return make_error(
        ErrorCode::kTableNotExist,
        "the checkpoint of {} has no table {}; if it was dropped before that, choose an earlier "
        "one with --at",
        time_text(checkpoint.time), old);
  }
  old_ = STROM_TRY(backup::table_info_in(checkpoint.nodes, old));
  const auto renamed = STROM_TRY(backup::TableRebase::make(
      checkpoint.nodes, old_->path, {.path = path_, .id = old_->table_id, .root = "", .lake_root = ""}));
  return send(AttachStep::kCheck, STROM_TRY(renamed.nodes(checkpoint.nodes)));
}

// The coordinator says where the files go, and the configuration only how to reach them.
Status TableRestoreRun::open_storage() {
  const Options::Alterations theirs(status_.options.begin(), status_.options.end());
  options_ = STROM_TRY(options_.altered(theirs));
  files_ = STROM_TRY(backup_copy::open_store(runtime_, options_.get(option::kRemoteDataDir), options_));
  const auto marked =
      STROM_TRY(wait_for([&] { return backup::read_marker(*files_, runtime_.loop(0), files_->root()); }));
  if (marked == status_.cluster) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "remote.data.dir {} is not that of cluster {} here; run the command where it is mounted, "
                    "with the --config of one of its servers",
                    files_->root(), status_.cluster);
}

// Until its IDs are reserved, the table has some that no other has.
Status TableRestoreRun::place_table() {
  constexpr int64_t kUnreserved = int64_t{1} << 53;
  const client::TableReservation ids = status_.reservation.value_or(
      client::TableReservation{"", model::TableId(kUnreserved), model::PartitionId(kUnreserved)});
  backup::TableRebase::Target target{
      .path = path_, .id = ids.table, .root = files_->root(), .lake_root = files_->root()};
  model::PartitionId next = ids.first_partition;
  for (const auto& [name, partition] :
       STROM_TRY(backup::partitions_in(source_->checkpoint().nodes, old_->path))) {
    target.partitions[partition.partition_id] = {next, files_->root()};
    ++next.value;
  }
  tables_.emplace(source_->vault(), source_->checkpoint(), *files_, runtime_.loop(0));
  STROM_TRY(tables_->add(old_->path, std::move(target)));
  return status_.reservation ? wait_for([&] { return tables_->skip_written(); }) : Status();
}

Status TableRestoreRun::send(AttachStep action, backup::Nodes nodes) {
  const backup_copy::Checkpoint& checkpoint = source_->checkpoint();
  std::string& registration = nodes[model::node_paths::table(path_)];
  auto table = STROM_TRY(model::TableRegistration::parse_json(registration));
  STROM_TRY(set_retention(arguments_.retention, table.properties));
  registration = table.to_json();
  if (path_.database == old_->path.database) {
    const std::string database = model::node_paths::database(path_.database);
    nodes[database] = backup::data_of(checkpoint.nodes, database);
  }
  // The log may have the source positions of any pipeline of the original.
  for (const std::string& node : {fmt::format("{}/{}", model::kFeaturesNode, model::feature::kIngest),
                                  fmt::format("{}/{}", model::kFeaturesNode, model::feature::kIngestRepair),
                                  std::string(model::node_paths::kPipelineCounter)}) {
    if (checkpoint.nodes.contains(node)) nodes[node] = checkpoint.nodes.at(node);
  }
  const client::TableAttachment request{action, path_,
                                        fmt::format("{}/{}/{}/{}", old_->created.value, old_->table_id,
                                                    checkpoint.time.value, checkpoint.cluster),
                                        backup::encode_archive(nodes)};
  status_ = STROM_TRY(session_.run([&](async::Deadline deadline) {
    return client::attach_table(session_.connection(), request, deadline);
  }));
  return {};
}

std::optional<backup::SubjectImport> TableRestoreRun::subjects() {
  const std::string* topic = old_->properties.find(model::kKafkaTopicKey);
  if (topic == nullptr || arguments_.skip_schemas) return std::nullopt;
  const auto ask = [this](rpc::ApiKey key, rpc::Payload body) {
    return session_.run([&](async::Deadline deadline) {
      return session_.connection().ask_coordinator(key, std::move(body), client::Repeat::kAlways, deadline);
    });
  };
  return backup::SubjectImport{ask, source_->checkpoint().nodes, *topic,
                               path_.table == old_->path.table ? *topic : path_.table};
}

Status TableRestoreRun::import_lake(bool dry_run) {
  std::vector<model::LakeRebase> imports = STROM_TRY(tables_->lake_imports(status_.cluster));
  for (model::LakeRebase& one : imports) {
    if (!status_.lake_location.value_or("").empty())
      one.table.custom_properties.set("iceberg.location", *status_.lake_location);
  }
  return source_->import_lakes(options_, files_->root(), std::move(imports), dry_run);
}

// An attempt's name starts with the creation time of its table, which is part of the owner's stamp.
Status TableRestoreRun::discard_abandoned_lakes() {
  if (status_.abandoned.empty()) return {};
  for (model::LakeRebase& request : STROM_TRY(tables_->lake_imports(status_.cluster))) {
    request.mode = model::LakeRebase::Mode::kDiscard;
    for (const client::TableReservation& other : status_.abandoned) {
      const auto created = backup::parse_decimal(trim(other.attempt.substr(0, other.attempt.find('/'))));
      request.owner = model::lake_owner(status_.cluster, other.table, model::Timestamp(created.value_or(-1)));
      const auto discarded = rebase_lake_table(options_, files_->root(), request);
      if (!discarded.ok() && discarded.code() != ErrorCode::kLakeTableAlreadyExist) return discarded.error();
    }
  }
  return {};
}

Status TableRestoreRun::verify() {
  STROM_TRY(place_table());
  if (const auto schemas = subjects()) subject_names_ = STROM_TRY(schemas->check());
  const std::vector<std::string> damage = STROM_TRY(source_->verify(*tables_));
  if (!damage.empty())
    return backup::damaged_copy(damage, "Put the files back, or choose an earlier checkpoint with --at");
  Status free = import_lake(true);
  if (free.code() != ErrorCode::kLakeTableAlreadyExist) return free;
  if (!status_.abandoned.empty() || status_.lake_location) return {};
  return reword(free.error(), "{}. Nothing was changed; restore under another name with --as",
                free.error().message);
}

Status TableRestoreRun::restore() {
  warn_of_ownership(table_locations(options_));
  STROM_TRY(send(AttachStep::kReserve, tables_->nodes()));
  STROM_TRY(place_table());
  STROM_TRY(discard_abandoned_lakes());
  STROM_TRY(source_->write(*tables_));
  STROM_TRY(import_lake(false));
  if (const auto schemas = subjects()) STROM_TRY(schemas->run());
  // This finds the files as a leader will, and raises the counters as every restore does.
  backup::Nodes nodes = tables_->nodes();
  backup::RestoreRequest request;
  request.remote_roots = {files_->root()};
  const backup::WalSurvey no_streams;
  backup::Findings findings;
  STROM_TRY(wait_for([&] {
    return backup::restore_tables(*files_, runtime_.loop(0), request, no_streams, nodes, findings);
  }));
  if (!findings.damage.empty()) {
    return make_error(ErrorCode::kCorruptRecord,
                      "the table's files are incomplete, so it is not restored: {}",
                      fmt::join(findings.damage, "; "));
  }
  return send(AttachStep::kAttach, std::move(nodes));
}

Status TableRestoreRun::report() {
  for (const std::string& warning : tables_->warnings()) fmt::print(stderr, "warning: {}\n", warning);
  if (const int32_t had = old_->options.replication_factor.value_or(1); status_.replication_factor < had) {
    fmt::print(stderr, "warning: table {} had {} replicas, and is restored with {}\n", old_->path, had,
               status_.replication_factor);
  }
  const auto oldest = tables_->oldest_segment();
  const int64_t ttl = old_->options.log_ttl.count();
  if (arguments_.retention.empty() && oldest && ttl > 0 && runtime_.clock().wall_ms() - oldest->value > ttl &&
      !old_->has_primary_key() && !old_->options.lake_enabled) {
    fmt::print(
        stderr,
        "warning: rows of the copy are older than {0}, and expire once they are restored; to keep them, "
        "restore with --set {0}=0s\n",
        model::kLogTtlKey);
  }
  const backup::RestoredTable table = STROM_TRY(tables_->describe()).front();
  const auto readers = describe_readers(session_, path_);
  Report report(arguments_.output, stdout);
  report.fact("table", path_.to_string());
  source_->describe(report);
  report.fact("buckets", table.buckets);
  if (!subject_names_.empty()) report.fact("subjects", fmt::to_string(fmt::join(subject_names_, ", ")));
  report.fact("readers", readers.ok() ? *readers : "unknown: " + readers.error().message);
  report.fact("restored", !arguments_.dry_run);
  report.finish();
  return {};
}

Status TableRestoreRun::run() {
  source_.emplace(STROM_TRY(CopySource::open(runtime_, arguments_.copy, options_)));
  STROM_TRY(choose_table());
  STROM_TRY(open_storage());
  const backup_copy::Identity cluster =
      STROM_TRY(wait_for([&] { return backup::read_identity(*files_, runtime_.loop(0), status_.cluster); }));
  if (STROM_TRY(source_->prefer_checkpoint_of(cluster))) STROM_TRY(choose_table());
  STROM_TRY(verify());
  if (!arguments_.dry_run) STROM_TRY(restore());
  return report();
}

Status restore_table(const TableRestoreArguments& arguments, Session& session) {
  set_log_level(LogLevel::kError);
  const Options options = STROM_TRY(read_options(arguments.configs, arguments.overrides));
  TableRestoreRun run(arguments, session, options);
  return run.run();
}

}  // namespace

Command with_table_restore(CLI::App& app, Command others) {
  auto arguments = std::make_shared<TableRestoreArguments>();
  CLI::App* group = app.get_subcommand("table");
  CLI::App* command = group->add_subcommand("restore", "Add a table from a copy of a backup to the cluster.");
  add_table_argument(*command, arguments->table);
  add_copy_options(*command, arguments->copy)->required();
  command
      ->add_option("--as", arguments->new_name,
                   "Name of the restored table; without a database, that of TABLE.")
      ->option_text("NAME");
  add_config_options(*command, arguments->configs, arguments->overrides,
                     "A server's configuration file, for the credentials of its storage; may be repeated.");
  command->add_flag("--dry-run", arguments->dry_run,
                    "Verify the table's files and its name, without changing anything.");
  add_repeated(
      *command, "--set", arguments->retention,
      "Change table.log.ttl, table.kv.ttl or table.auto-partition.num-retention (key=value), so that "
      "old rows do not expire at once; may be repeated.");
  command->add_flag("--skip-schemas", arguments->skip_schemas,
                    "Restore a topic without its subjects in the schema registry.");
  add_server_options(*command, arguments->server);
  add_output_option(*command, arguments->output);
  return choose({with_session(command, arguments, restore_table), {group, std::move(others)}});
}

}  // namespace strom::app

#include "ingest/table_mirror/source_cluster.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "client/admin.h"
#include "ingest/names.h"
#include "ingest/secrets.h"
#include "ingest/topic_mirror/targets.h"
#include "rpc/api.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

constexpr std::chrono::seconds kSourceCallTimeout{10};
constexpr size_t kTablesPerConnection = 60;
constexpr auto kSourceMechanisms =
    std::to_array<std::string_view>({"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"});

Error connect_error(const Error& error) {
  if (error.code == ErrorCode::kAuthenticate) {
    return reword(
        error,
        "{}; check the user and the parameters sasl.mechanism and tls in --from, --password-file and "
        "--source-ca-file",
        error.message);
  }
  return error.code == ErrorCode::kInvalidConfig ? error : source_error(error);
}

// Returns nothing if a pattern may match in any database.
std::optional<std::set<std::string>> named_databases(const std::vector<std::string>& patterns) {
  std::set<std::string> names;
  for (const std::string& pattern : patterns) {
    const size_t dot = pattern.find('.');
    if (dot == std::string::npos || pattern.find('*') < dot) return std::nullopt;
    names.insert(pattern.substr(0, dot));
  }
  return patterns.empty() ? std::nullopt : std::optional(std::move(names));
}

bool is_missing_table(ErrorCode code) {
  return code == ErrorCode::kTableNotExist || code == ErrorCode::kDatabaseNotExist;
}

}  // namespace

Error source_error(const Error& error) {
  // Fluss appends a stack trace.
  const std::string_view cause =
      std::string_view(error.message)
          .substr(0, std::min(error.message.find('\n'), error.message.find("\\n")));
  return make_error(ErrorCode::kNetwork, "failed to read the source: {}", cause);
}

Result<rpc::ClientSecurity> source_security(const model::Pipeline& pipeline, const model::SourceUrl& url,
                                            std::string password) {
  namespace setting = model::pipeline_setting;
  rpc::ClientSecurity security{.ca_file = pipeline.setting(setting::kCaFile),
                               .certificate_file = pipeline.setting(setting::kCertificateFile),
                               .key_file = pipeline.setting(setting::kKeyFile),
                               .user = url.user,
                               .password = std::move(password)};
  for (const auto& [key, value] : url.parameters) {
    if (key == "tls" && value == "true") {
      security.tls = true;
    } else if (key == "sasl.mechanism" && strom::contains(kSourceMechanisms, value) && !url.user.empty()) {
      security.mechanism = value;
    } else if (key != "tls" || value != "false" || security.uses_tls()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "invalid parameter in --from: a fluss:// URL takes tls=true, and with a user "
                        "sasl.mechanism=PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512");
    }
  }
  if (security.user.empty() != security.password.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "a login needs both a user, as in fluss://USER@HOST:PORT, and --password-file");
  }
  return security;
}

async::Deadline SourceCluster::deadline() {
  return async::Deadline::after(worker_.loop(), kSourceCallTimeout, &stop_);
}

Task<Status> SourceCluster::open() {
  const model::Pipeline& pipeline = worker_.pipeline();
  if (pipeline.from.empty()) {
    connection_ = &worker_.connection();
    co_return Status();
  }
  const model::SourceUrl url = STROM_CO_TRY(model::SourceUrl::parse(pipeline.from));
  const auto log_in = [&]() -> Result<rpc::ClientSecurity> {
    std::string password = STROM_TRY(read_source_password(pipeline, worker_.options()));
    rpc::ClientSecurity security = STROM_TRY(source_security(pipeline, url, std::move(password)));
    STROM_TRY(rpc::load_tls(security, {"--source-ca-file", "--source-cert-file", "--source-key-file",
                                       "a key without a password in --source-key-file"}));
    return security;
  };
  const client::ConnectionOptions& own = worker_.connection().options();
  client::ConnectionOptions options{
      .servers = {}, .software_version = own.software_version, .file_systems = own.file_systems};
  options.security = STROM_CO_TRY(co_await calls_.run(log_in));
  for (const model::SourceUrl::Host& host : url.hosts) options.servers.push_back({host.name, host.port});
  own_ = STROM_CO_TRY(co_await client::Connection::open(worker_.connection().runtime(), worker_.loop(),
                                                        std::move(options), deadline()));
  connection_ = own_.get();
  co_return Status();
}

Task<Status> SourceCluster::connect() {
  const Status reached =
      connection_ == nullptr ? co_await open() : co_await connection_->metadata().refresh(deadline());
  if (!reached.ok()) co_return connect_error(reached.error());
  const auto server = co_await connection_->metadata().any_tablet_server(deadline());
  if (!server.ok()) co_return connect_error(server.error());
  is_strom_ = (*server)->highest_version(rpc::ApiKey::kSourcePositions).ok();
  can_scan_ = (*server)->highest_version(rpc::ApiKey::kScanKv).ok();
  asked_ = true;
  co_return Status();
}

Task<Result<client::Connection*>> SourceCluster::scan_connection(size_t table) {
  const size_t group = table / kTablesPerConnection;
  if (group == 0) co_return connection_;
  const auto turn = co_await opening_.next();
  if (!further_.contains(group)) {
    auto opened = co_await client::Connection::open(connection_->runtime(), worker_.loop(),
                                                    connection_->options(), deadline());
    if (!opened.ok()) co_return source_error(opened.error());
    further_.emplace(group, *std::move(opened));
  }
  co_return further_.at(group).get();
}

Task<void> SourceCluster::close() {
  for (const auto& [group, connection] : further_) co_await connection->close();
  if (own_ != nullptr) co_await own_->close();
}

Task<Result<std::vector<std::string>>> SourceCluster::databases() {
  std::vector<std::string> names =
      STROM_CO_TRY(from_source(co_await client::Admin(*connection_).list_databases(deadline())));
  const auto named = named_databases(worker_.pipeline().include);
  std::erase_if(names, [&](const std::string& name) {
    return name == model::kSystemDatabase || (named && !named->contains(name));
  });
  co_return names;
}

Task<Result<std::vector<model::TablePath>>> SourceCluster::tables() {
  const std::vector<std::string> names = STROM_CO_TRY(co_await databases());
  std::vector<model::TablePath> selected;
  for (const std::string& database : names) {
    const auto listed = co_await client::Admin(*connection_).list_tables(database, deadline());
    if (is_missing_table(listed.code())) continue;
    if (!listed.ok()) co_return source_error(listed.error());
    for (const std::string& table : *listed) {
      model::TablePath path{database, table};
      if (selects_table(worker_.pipeline(), {database, table}) && path.validate().ok())
        selected.push_back(std::move(path));
    }
  }
  std::ranges::sort(selected);
  co_return selected;
}

Task<Result<std::optional<model::TableInfo>>> SourceCluster::find(model::TablePath path) {
  auto found = co_await client::Admin(*connection_).table(std::move(path), deadline());
  if (is_missing_table(found.code())) co_return std::optional<model::TableInfo>();
  co_return std::optional(STROM_CO_TRY(from_source(std::move(found))));
}

Task<Result<bool>> SourceCluster::is_local(const model::TableInfo& table) {
  if (own_ == nullptr || !is_strom_) co_return own_ == nullptr;
  const auto local = STROM_CO_TRY(co_await topic_mirror::find_mirror_target(worker_, table.path));
  co_return local.has_value() && local->table_id == table.table_id && local->created == table.created;
}

Task<Result<std::vector<SourcePartition>>> SourceCluster::partitions(const model::TableInfo& table) {
  std::vector<SourcePartition> found;
  if (table.is_partitioned()) {
    const auto listed = STROM_CO_TRY(
        from_source(co_await client::Admin(*connection_).list_partitions(table.path, {}, deadline())));
    for (const client::PartitionInfo& info : listed) {
      if (std::string name = info.partition.name(); name != model::kHistoricalPartition)
        found.push_back({{table.path, std::move(name)}, info.id, info.partition.spec()});
    }
  } else {
    found.push_back({{table.path, std::nullopt}});
  }
  std::vector<client::ListedPartition> asked;
  asked.reserve(found.size());
  for (const SourcePartition& partition : found) asked.push_back({partition.path, partition.id});
  auto offsets = STROM_CO_TRY(from_source(co_await client::list_table_offsets(
      *connection_, table.table_id, std::move(asked), kSourceCallTimeout)));
  for (size_t i = 0; i < found.size(); ++i) {
    // A partition that is being created looks the same as one that was just dropped.
    if (offsets[i].empty())
      co_return source_error(make_error(ErrorCode::kNetwork, "{} has no buckets yet", found[i].path));
    found[i].offsets = std::move(offsets[i]);
    for (size_t index = 0; index < found[i].offsets.size(); ++index) {
      model::Offset& start = found[i].offsets[index].start;
      if (!table.is_partitioned())
        start =
            std::max(start, table.options.topic.start_offset(model::BucketId(static_cast<int32_t>(index))));
    }
  }
  co_return found;
}

Task<Result<std::optional<client::TablePositions>>> SourceCluster::positions(
    model::TableId table, const SourcePartition& partition, client::PositionDurability durability) {
  using Found = std::optional<client::TablePositions>;
  if (!is_strom_ || !may_read_positions_) co_return Found();
  auto read =
      co_await client::read_partition_positions(*connection_, partition.path, table, durability, deadline());
  if (read.code() == ErrorCode::kAuthorization) may_read_positions_ = false;
  if (read.code() == ErrorCode::kAuthorization || read.code() == ErrorCode::kUnsupportedVersion)
    co_return Found();
  if (!read.ok()) co_return source_error(read.error());
  if (read->partition != partition.id || read->buckets.size() != partition.offsets.size())
    co_return source_error(make_error(ErrorCode::kNetwork, "{} was recreated", partition.path));
  co_return Found(*std::move(read));
}

}  // namespace strom::ingest::table_mirror

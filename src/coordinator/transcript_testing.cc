#include "coordinator/transcript_testing.h"

#include <algorithm>
#include <charconv>

#include "base/contains.h"

namespace strom::coordinator::testing {

namespace {

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find(separator), text.size());
    if (end > 0) parts.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

int64_t parse_number(std::string_view text) {
  int64_t number = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  STROM_CHECK(error == std::errc() && end == text.data() + text.size(), "'{}' is no number", text);
  return number;
}

ServerId parse_server(std::string_view text) { return ServerId(static_cast<int32_t>(parse_number(text))); }

model::DataType parse_type(std::string_view name) {
  if (name == "int") return model::DataType::integer();
  if (name == "int-not-null") return model::DataType::integer().not_null();
  if (name == "bigint") return model::DataType::big_int();
  if (name == "string") return model::DataType::string();
  if (name == "date") return model::DataType::date();
  if (name == "decimal") return model::DataType::decimal(10, 2);
  STROM_CHECK(false, "'{}' is no type of the transcripts", name);
}

model::Column parse_column(const std::string& text) {
  const size_t colon = text.find(':');
  STROM_CHECK(colon != std::string::npos, "'{}' is no column: expected NAME:TYPE", text);
  return {.name = text.substr(0, colon), .type = parse_type(std::string_view(text).substr(colon + 1))};
}

model::TableDescriptor parse_descriptor(const Command& command) {
  model::TableDescriptor descriptor;
  descriptor.partition_keys = command.list("partitioned");
  model::SchemaBuilder schema;
  if (!command.option("columns")) {
    schema.column("id", model::DataType::integer());
    for (const std::string& key : descriptor.partition_keys) schema.column(key, model::DataType::string());
  }
  for (const std::string& text : command.list("columns")) {
    const model::Column column = parse_column(text);
    schema.column(column.name, column.type);
  }
  if (command.option("key")) schema.primary_key(command.list("key"));
  descriptor.schema = schema.build().value();
  model::Distribution distribution{.bucket_keys = command.list("bucket-key")};
  if (auto buckets = command.option("buckets"))
    distribution.bucket_count = static_cast<int32_t>(parse_number(*buckets));
  descriptor.distribution = distribution;
  if (auto factor = command.option("rf")) descriptor.properties.set(model::kReplicationFactorKey, *factor);
  for (const auto& [key, value] : command.options()) {
    if (model::is_table_property(key)) descriptor.properties.set(key, value);
    if (key.starts_with("custom.")) descriptor.custom_properties.set(key, value);
  }
  return descriptor;
}

model::Properties with_prefix(const Command& command, std::string_view prefix) {
  model::Properties properties;
  for (const auto& [key, value] : command.options()) {
    if (key.starts_with(prefix)) properties.set(std::string_view(key).substr(prefix.size()), value);
  }
  return properties;
}

TableBucket parse_bucket(std::string_view text) {
  TableBucket bucket;
  const auto parts = split(text, '/');
  bucket.table = TableId(parse_number(parts.front()));
  bucket.bucket = BucketId(static_cast<int32_t>(parse_number(parts.back().substr(1))));
  if (parts.size() == 3) bucket.partition = PartitionId(parse_number(parts[1].substr(1)));
  return bucket;
}

Event parse_database_event(const Command& command) {
  const std::string database = command.word(0);
  if (command.name() == "drop-database")
    return DropDatabase{database, command.has("ignore"), command.has("cascade")};
  if (command.name() == "alter-database") {
    return AlterDatabase{database, with_prefix(command, "set."), command.list("reset"),
                         command.option("comment"), command.has("ignore")};
  }
  model::DatabaseDescriptor descriptor{.comment = command.option("comment")};
  for (const auto& [key, value] : command.options()) {
    if (key != "comment") descriptor.custom_properties.set(key, value);
  }
  return CreateDatabase{database, descriptor, command.has("ignore")};
}

TablePath parse_path(const std::string& text) {
  const size_t dot = std::min(text.find('.'), text.size());
  return {text.substr(0, dot), text.substr(std::min(dot + 1, text.size()))};
}

// alter-configs KEY=VALUE... [hide=KEY] [delete=KEY] [append=KEY] [subtract=KEY]
AlterClusterConfigs parse_alter_configs(const Command& command) {
  using Change = AlterClusterConfigs::Change;
  AlterClusterConfigs event;
  for (const auto& [key, value] : command.options()) {
    if (key == "hide")
      event.changes.push_back({value, std::nullopt, Change::Kind::kSet});
    else if (key == "delete")
      event.changes.push_back({value, std::nullopt, Change::Kind::kDelete});
    else if (key == "append")
      event.changes.push_back({value, "x", Change::Kind::kAppend});
    else if (key == "subtract")
      event.changes.push_back({value, "x", Change::Kind::kSubtract});
    else
      event.changes.push_back({key, value, Change::Kind::kSet});
  }
  return event;
}

DropTable parse_drop_table(const Command& command) {
  DropTable event{parse_path(command.word(0)), command.has("ignore")};
  if (!command.option("keep")) return event;
  event.keep = KeepDropped{.expires = Timestamp(command.number("keep", 0)),
                           .protected_until = Timestamp(command.number("protect", model::kNoTimestamp.value)),
                           .seal = {.valid_until = Timestamp(INT64_MAX)}};
  for (const std::string& bucket : command.list("sealed"))
    event.keep->seal.leaders[parse_bucket(bucket)] =
        LeaderEpoch(static_cast<int32_t>(command.number("epoch", 0)));
  return event;
}

std::optional<Event> parse_dropped_event(const Command& command) {
  using enum ChangeDropped::Kind;
  if (command.name() == "drop-table") return parse_drop_table(command);
  if (command.name() == "undrop-table")
    return UndropTable{TableId(parse_number(command.word(0))), command.has("accept-loss")};
  if (command.name() != "change-dropped") return std::nullopt;
  const std::map<std::string, ChangeDropped::Kind> kinds{{"expire", kExpire},
                                                         {"early", kExpireEarly},
                                                         {"delete", kDeleteData},
                                                         {"forget", kForget},
                                                         {"protect", kProtect}};
  return ChangeDropped{TableId(parse_number(command.word(0))), kinds.at(command.word(1)),
                       Timestamp(command.number("until", model::kNoTimestamp.value))};
}

// Takes the options as=ID and keep=DEADLINE.
KeepReplaced parse_keep(const Command& command) {
  return {ReplacementId(command.number("as", 0)), {.expires = Timestamp(command.number("keep", 0))}};
}

// keep-partition, expire-partition and release take one partition, as KEY=VALUE or NAME.
std::optional<Event> parse_replacement_event(const Command& command) {
  const TablePath path = parse_path(command.word(0));
  if (command.name() == "keep-partition")
    return DropPartition{.path = path, .spec = {{command.options().front()}}, .keep = parse_keep(command)};
  if (command.name() == "expire-partition")
    return DropPartition{path, {command.options()}, true, PartitionSeal()};
  if (command.name() == "undo") {
    const Undo undo{ReplacementId(command.number("id", 0)), parse_keep(command), command.has("accept-loss")};
    return AlterTable{
        .path = path, .set = with_prefix(command, "set."), .reset = command.list("reset"), .undo = undo};
  }
  if (command.name() != "release") return std::nullopt;
  ReleaseReplacements event{TableId(parse_number(command.word(0))), std::nullopt,
                            command.option("partition")};
  if (command.option("id")) event.id = ReplacementId(command.number("id", 0));
  return event;
}

std::optional<Event> parse_table_event(const Command& command) {
  const TablePath path = parse_path(command.word(0));
  const bool ignore = command.has("ignore");
  if (command.name() == "create-table") return CreateTable{path, parse_descriptor(command), ignore};
  if (command.name() == "create-partition") return CreatePartition{path, {command.options()}, ignore};
  if (command.name() == "drop-partition") return DropPartition{path, {command.options()}, ignore};
  AlterTable alter{.path = path, .ignore_if_missing = ignore};
  if (command.name() == "alter-table") {
    alter.set = with_prefix(command, "set.");
    alter.reset = command.list("reset");
    if (command.option("keep")) alter.keep = parse_keep(command);
    return alter;
  }
  if (command.name() != "add-column") return std::nullopt;
  for (const std::string& word : command.words()) {
    if (word.find(':') != std::string::npos) alter.columns.add.push_back({parse_column(word)});
  }
  return alter;
}

LeaseState parse_lease(const Command& command) {
  LeaseState lease{{Timestamp(command.number("expires", 0)), {}}, {}, {}};
  for (const auto& [key, value] : command.options()) {
    if (key.find("/b") == std::string::npos) continue;
    const TableBucket bucket = parse_bucket(key);
    lease.snapshots[bucket] = parse_number(value);
    lease.node.files[bucket.table] = lease_file(command.word(0), bucket.table, command.number("file", 1));
  }
  return lease;
}

std::optional<Event> parse_remote_event(const Command& command) {
  const std::string id = command.word(0);
  const Timestamp expires(command.number("expires", 0));
  if (command.name() == "commit-manifest") {
    return CommitRemoteLog{parse_bucket(id),
                           {command.option("path").value_or(""), model::Offset(command.number("end", 0))},
                           command.option("previous").value_or(""),
                           LeaderEpoch(static_cast<int32_t>(command.number("epoch", 0)))};
  }
  if (command.name() == "commit-snapshot") {
    const int64_t snapshot = command.number("id", 0);
    return CommitKvSnapshot{parse_bucket(id),
                            {.id = snapshot,
                             .log_offset = model::Offset(command.number("offset", 0)),
                             .metadata_path = fmt::format("/r/{}/snap-{}", id, snapshot)},
                            LeaderEpoch(static_cast<int32_t>(command.number("epoch", 0))),
                            CoordinatorEpoch(static_cast<int32_t>(command.number("coordinator", 1)))};
  }
  if (command.name() == "end-snapshots") {
    EndKvSnapshots event;
    for (const std::string& word : command.words()) event.buckets.push_back(parse_bucket(word));
    return event;
  }
  if (command.name() == "save-lease") return SaveLease{id, parse_lease(command)};
  if (command.name() == "drop-lease") return DropLease{id, command.has("expired")};
  if (command.name() == "register-producer")
    return RegisterProducer{id, {expires, {{TableId(0), "/r/" + id}}}};
  if (command.name() == "drop-producer") return DropProducer{id, command.has("expired")};
  if (command.name() == "garbage-deleted") return GarbageDeleted{command.words()};
  return std::nullopt;
}

// "0,1@20": server 1 as the leader knows it, in its incarnation 20.
std::vector<model::IsrChange::Member> parse_members(const std::vector<std::string>& texts) {
  std::vector<model::IsrChange::Member> members;
  for (const std::string& text : texts) {
    const auto parts = split(text, '@');
    model::IsrChange::Member& member = members.emplace_back();
    member.server = parse_server(parts.front());
    if (parts.size() > 1) member.incarnation = model::Incarnation(parse_number(parts.back()));
  }
  return members;
}

AdjustIsr parse_adjust_isr(const Command& command) {
  AdjustIsr event{parse_server(command.word(0)), {}};
  for (size_t i = 1; i < command.words().size(); ++i) {
    event.changes.push_back(
        {.bucket = parse_bucket(command.word(i)),
         .leader_epoch = LeaderEpoch(static_cast<int32_t>(command.number("epoch", 0))),
         .bucket_epoch = BucketEpoch(static_cast<int32_t>(command.number("bucket-epoch", 0))),
         .coordinator_epoch = CoordinatorEpoch(static_cast<int32_t>(command.number("coordinator", 1))),
         .isr = parse_members(command.list("isr"))});
  }
  return event;
}

ServersChanged parse_joined(const Command& command) {
  model::TabletServerRegistration registration{.registered = Timestamp(command.number("registered", 0)),
                                               .rack = command.option("rack")};
  registration.life.incarnation = model::Incarnation(command.number("incarnation", -1));
  registration.life.intact_since = model::Incarnation(command.number("intact-since", -1));
  ServersChanged event;
  for (const std::string& word : command.words()) event.joined[parse_server(word)] = registration;
  return event;
}

TagServers parse_tag(const Command& command) {
  TagServers event{.racks = command.list("racks"), .remove = command.name() == "untag"};
  for (const std::string& word : command.words()) event.servers.push_back(parse_server(word));
  if (command.option("tag") == "temporary") event.tag = model::ServerTag::kTemporaryOffline;
  return event;
}

std::optional<Event> parse_rebalance_event(const Command& command) {
  if (command.name() == "continue-rebalance") return ContinueRebalance{};
  if (command.name() == "cancel-rebalance") return CancelRebalance{command.option("id")};
  if (command.name() != "rebalance") return std::nullopt;
  StartRebalance event;
  for (const std::string& goal : command.words())
    event.goals.push_back(static_cast<Goal>(parse_number(goal)));
  return event;
}

std::optional<Event> parse_wal_event(const Command& command) {
  if (command.name() == "return-buckets") return ReturnBuckets{{parse_server(command.word(0))}};
  if (command.name() != "attach-span") return std::nullopt;
  AttachSpans event;
  AttachSpans::Attachment& attachment = event.buckets[parse_bucket(command.word(1))];
  attachment.span = {model::wal_stream_name(parse_server(command.word(0)), 0),
                     LeaderEpoch(static_cast<int32_t>(command.number("epoch", 0))),
                     model::Offset(command.number("start", 0))};
  if (command.option("salvaged-from")) attachment.salvaged_from.emplace(command.number("salvaged-from", 0));
  return event;
}

std::optional<Event> parse_server_event(const Command& command) {
  if (command.name() == "tag" || command.name() == "untag") return parse_tag(command);
  if (command.name() == "server-joined") return parse_joined(command);
  if (command.name() == "server-left") {
    ServersChanged event;
    for (const std::string& word : command.words()) event.left.push_back(parse_server(word));
    return event;
  }
  if (command.name() == "adjust-isr") return parse_adjust_isr(command);
  if (command.name() == "elect") {
    ElectLeaders event{.accept_loss = command.has("accept-loss")};
    const auto leader = command.option("leader");
    event.leaders[parse_bucket(command.word(0))] = leader ? parse_server(*leader) : model::kNoServer;
    return event;
  }
  if (command.name() == "replicas-failed") {
    ReplicasFailed event{
        parse_server(command.word(0)), model::Incarnation(command.number("incarnation", -1)), {}};
    for (size_t i = 1; i < command.words().size(); ++i)
      event.replicas[parse_bucket(command.word(i))] =
          LeaderEpoch(static_cast<int32_t>(command.number("epoch", 0)));
    for (const auto& [bucket, epoch] : event.replicas) {
      if (command.option("log") == "incomplete") event.incomplete.insert(bucket);
      if (command.option("log") == "ahead") event.ahead_of_leader.insert(bucket);
      if (command.option("end"))
        event.discard_snapshots_after[bucket] = model::Offset(command.number("end", 0));
    }
    return event;
  }
  if (command.name() == "stop-server")
    return StopServer{parse_server(command.word(0)), model::Incarnation(command.number("incarnation", -1))};
  if (command.name() == "server-crashed" || command.name() == "server-reachable") {
    return CrashVerdict{parse_server(command.word(0)), model::Incarnation(command.number("incarnation", -1)),
                        command.name() == "server-crashed"};
  }
  if (command.name() == "retry-replicas") return RetryReplicas{};
  if (command.name() != "replicas-stopped") return std::nullopt;
  ReplicasStopped event{parse_server(command.word(0)), {}};
  for (size_t i = 1; i < command.words().size(); ++i) event.stopped.push_back(parse_bucket(command.word(i)));
  return event;
}

}  // namespace

Command Command::parse(std::string_view line) {
  Command command;
  auto tokens = split(line, ' ');
  STROM_CHECK(!tokens.empty(), "a command has no name");
  command.name_ = tokens.front();
  for (const std::string& token : std::span(tokens).subspan(1)) {
    const size_t equals = token.find('=');
    if (equals == std::string::npos) {
      command.words_.push_back(token);
    } else {
      command.options_.emplace_back(token.substr(0, equals), token.substr(equals + 1));
    }
  }
  return command;
}

bool Command::has(std::string_view word) const { return contains(words_, word); }

std::optional<std::string> Command::option(std::string_view key) const {
  for (const auto& [name, value] : options_) {
    if (name == key) return value;
  }
  return std::nullopt;
}

int64_t Command::number(std::string_view key, int64_t otherwise) const {
  auto text = option(key);
  return text ? parse_number(*text) : otherwise;
}

std::vector<std::string> Command::list(std::string_view key) const {
  return split(option(key).value_or(""), ',');
}

std::optional<Event> parse_event(const Command& command) {
  if (command.name().ends_with("-database")) return parse_database_event(command);
  if (command.name() == "alter-configs") return parse_alter_configs(command);
  if (auto event = parse_rebalance_event(command)) return event;
  if (auto event = parse_server_event(command)) return event;
  if (auto event = parse_remote_event(command)) return event;
  if (auto event = parse_wal_event(command)) return event;
  if (auto event = parse_dropped_event(command)) return event;
  if (auto event = parse_replacement_event(command)) return event;
  return parse_table_event(command);
}

std::string lease_file(const std::string& lease, TableId table, int64_t number) {
  return fmt::format("/remote/{}/{}/{}.metadata", lease, table, number);
}

}  // namespace strom::coordinator::testing

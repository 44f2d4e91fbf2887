// strom produce: appends one record to a Kafka topic.
#include <iostream>

#include <unistd.h>

#include "base/display_text.h"
#include "client/topic_producer.h"
#include "model/topic.h"
#include "subcommands.h"
#include "topic_codec.h"

namespace strom::app {

namespace {

// A little more than servers accept, so that they report the limit.
constexpr size_t kMaxProducedInputBytes = 9 << 20;

struct PartArguments {
  std::optional<std::string> text;
  std::string format = "auto";
  std::optional<std::string> subject;
  std::string message;
};

struct ProduceArguments {
  ServerArguments server;
  std::string topic;
  PartArguments key;
  PartArguments value;
  bool tombstone = false;
  std::vector<std::string> headers;
  std::optional<int32_t> partition;
  RegistryArguments registry;
};

// The argument is a table's name, or else that of a topic in the default database of topics.
Result<model::TableInfo> find_topic(const std::string& name, Session& session) {
  const auto path = parse_table(name);
  Result<model::TableInfo> table = path.ok() ? table_of(session, *path) : path.error();
  if ((table.ok() && table->is_topic()) || !model::validate_topic_name(name).ok()) return table;
  Result<model::TableInfo> topic = table_of(session, {"kafka", model::topic_table_name(name)});
  // A topic without records has yielded its name to the table, and a record would make it hide that table.
  if (table.ok() && topic.ok() && topic->custom_properties.contains(model::kProvisionalTopicKey))
    return table;
  if (topic.ok() && topic->options.topic.name == name) return topic;
  if (table.ok() || name.contains('.') || topic.ok()) return table;
  return in_context(topic.error(), "topic {}", name);
}

// A final line break is not part of the value.
Result<std::string> read_value() {
  if (::isatty(STDIN_FILENO) == 1)
    return make_error(ErrorCode::kInvalidConfig,
                      "expected --value, --tombstone, or a value on standard input");
  std::string text(kMaxProducedInputBytes, '\0');
  text.resize(static_cast<size_t>(std::cin.read(text.data(), std::ssize(text)).gcount()));
  if (text.empty() || text.size() == kMaxProducedInputBytes) {
    return make_error(ErrorCode::kInvalidConfig,
                      "expected a value of 1 to {} bytes on standard input, or --value",
                      kMaxProducedInputBytes - 1);
  }
  if (text.ends_with('\n') && is_utf8(text)) text.pop_back();
  return text;
}

Result<Buffer> encode_argument(const PartArguments& part, const std::string& default_subject,
                               ingest::topic::RecordCodec& codec) {
  if (part.format != "auto" && part.format != "registry") return text::part_bytes(*part.text, part.format);
  const std::string subject = part.subject.value_or(default_subject);
  std::optional<Buffer> encoded = STROM_TRY(codec.encode(subject, *part.text, part.message));
  if (encoded) return *std::move(encoded);
  if (part.format == "auto" && !part.subject) return text::part_bytes(*part.text, "text");
  return make_error(ErrorCode::kInvalidConfig, "subject '{}' has no schema", excerpt(subject));
}

Status run_produce(const ProduceArguments& arguments, Session& session) {
  const model::TableInfo table = STROM_TRY(find_topic(arguments.topic, session));
  if (!table.is_topic())
    return make_error(ErrorCode::kInvalidTable,
                      "{} is not a Kafka topic: use `strom append` or `strom upsert`", table.path);
  ingest::topic::RecordCodec codec = STROM_TRY(open_record_codec(arguments.registry, session));
  PartArguments value = arguments.value;
  if (!value.text && !arguments.tombstone) value.text = STROM_TRY(read_value());
  client::TopicRecord record{.partition = arguments.partition};
  const std::string& topic = table.options.topic.name;
  const auto encode = [&](const PartArguments& part, std::string_view name,
                          std::optional<Buffer>& bytes) -> Status {
    if (!part.text) return {};
    Result<Buffer> encoded = encode_argument(part, fmt::format("{}-{}", topic, name), codec);
    if (!encoded.ok()) return in_context(encoded.error(), "invalid {}", name);
    bytes = *std::move(encoded);
    return {};
  };
  STROM_TRY(encode(arguments.key, "key", record.key));
  STROM_TRY(encode(value, "value", record.value));
  for (const std::string& header : arguments.headers) {
    const size_t end = header.find('=');
    client::TopicRecord::Header& added = record.headers.emplace_back();
    added.key = header.substr(0, end);
    if (end != std::string::npos)
      added.value = Buffer(header.begin() + static_cast<ptrdiff_t>(end) + 1, header.end());
  }
  const client::ProducedRecord produced = STROM_TRY(session.run([&](async::Deadline until) {
    return client::produce_record(session.connection(), table, record, until);
  }));
  fmt::print("produced to {}: partition {}, offset {}\n", topic, produced.partition, produced.offset);
  return {};
}

// `name` is "key" or "value".
CLI::Option* add_part_options(CLI::App& command, const std::string& name, PartArguments& part,
                              const char* help) {
  CLI::Option* text = command.add_option("--" + name, part.text, help)->option_text("TEXT");
  command
      .add_option(
          fmt::format("--{}-format", name), part.format,
          fmt::format("Format of the {}. `registry` encodes JSON with the subject's latest schema, and "
                      "`json` checks the syntax. Default: `registry` if the subject has a schema, and "
                      "otherwise `text`.",
                      name))
      ->check(CLI::IsMember({"auto", "text", "json", "hex", "registry"}))
      ->option_text("text|json|hex|registry");
  command
      .add_option(fmt::format("--{}-subject", name), part.subject,
                  fmt::format("Subject of the {0}'s schema. Default: TOPIC-{0}.", name))
      ->option_text("NAME");
  command
      .add_option(fmt::format("--{}-message", name), part.message,
                  fmt::format("Protobuf message of the {}. Default: the schema's first one.", name))
      ->option_text("NAME");
  return text;
}

}  // namespace

Command add_produce_command(CLI::App& app) {
  auto arguments = std::make_shared<ProduceArguments>();
  CLI::App* command = app.add_subcommand("produce", "Append one record to a Kafka topic.");
  command->add_option("TOPIC", arguments->topic, "Name of the topic, or its table as database.table.")
      ->required();
  add_part_options(*command, "key", arguments->key, "Key of the record. Default: none.");
  CLI::Option* value =
      add_part_options(*command, "value", arguments->value, "Value of the record. Default: standard input.");
  command->add_flag("--tombstone", arguments->tombstone, "Produce a record without a value.")
      ->excludes(value);
  add_repeated(*command, "-H,--header", arguments->headers, "Header as name=value; may be repeated.");
  command->add_option("--partition", arguments->partition,
                      "Partition of the record. Default: the one that Kafka's producer chooses for the key.");
  add_registry_options(*command, arguments->registry);
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, run_produce).second;
}

}  // namespace strom::app

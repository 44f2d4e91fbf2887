// strom transaction: list, abort.
#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "cli/commands.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "client/transactions.h"
#include "model/topic.h"

namespace strom::app {

using async::Deadline;

namespace {

struct TransactionArguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string id;
  std::optional<std::string> topic;
  bool if_open = false;
};

// As text, "orders:0,1 audit:0".
Json transaction_topics(const client::TransactionInfo& transaction, Output output) {
  Json partitions = Json::object();
  std::vector<std::string> topics;
  for (const client::TransactionTable& table : transaction.tables) {
    partitions[table.topic] = table.partitions;
    topics.push_back(fmt::format("{}:{}", table.topic, fmt::join(table.partitions, ",")));
  }
  return output == Output::kJson ? partitions : Json(fmt::format("{}", fmt::join(topics, " ")));
}

// `name` is that of a topic or of its table.
bool writes_to_topic(const client::TransactionInfo& transaction, const std::string& name) {
  return std::ranges::any_of(transaction.tables, [&name](const client::TransactionTable& table) {
    return table.topic == name || table.path.to_string() == name;
  });
}

// Only the servers know which database has the topics. A user with nothing but Kafka's rules sees no
// database, and so cannot be told.
Status check_topic_exists(Session& session, const std::string& name) {
  const std::vector<std::string> databases = STROM_TRY(session.ask(&client::Admin::list_databases));
  if (databases.empty()) return {};
  std::vector<model::TablePath> candidates;
  if (const auto path = model::TablePath::parse(name); path.ok()) candidates.push_back(*path);
  if (model::validate_topic_name(name).ok()) {
    for (const std::string& database : databases)
      candidates.push_back({database, model::topic_table_name(name)});
  }
  for (const model::TablePath& path : candidates) {
    const auto table = session.ask(&client::Admin::table, path);
    if (!table.ok() && is_retriable(table.code())) return table.error();
    if (table.ok() && table->is_topic() && (table->options.topic.name == name || path.to_string() == name))
      return {};
  }
  return make_error(ErrorCode::kTableNotExist,
                    "topic '{}' not found among the tables that this user may describe; omit --topic to list "
                    "all transactions",
                    excerpt(name));
}

Status list_open_transactions(const TransactionArguments& arguments, Session& session) {
  const auto list = STROM_TRY(session.run(
      [&](Deadline until) { return client::list_transactions(session.connection(), std::nullopt, until); }));
  const auto is_selected = [&arguments](const client::TransactionInfo& open) {
    return !arguments.topic || writes_to_topic(open, *arguments.topic);
  };
  if (arguments.topic && std::ranges::none_of(list.transactions, is_selected))
    STROM_TRY(check_topic_exists(session, *arguments.topic));
  const bool is_json = arguments.output == Output::kJson;
  Report report(arguments.output, stdout);
  report.begin_list("transactions", {"id", "state", "started", "age_ms", "timeout_ms", "producer_id", "epoch",
                                     "coordinator", "topics", "groups"});
  for (const client::TransactionInfo& open : list.transactions) {
    if (!is_selected(open)) continue;
    report.entry({Json(open.id), Json(open.state), json_of(open.started), Json(open.age.count()),
                  Json(open.timeout.count()), Json(open.producer_id), Json(open.producer_epoch),
                  Json(open.coordinator.value), transaction_topics(open, arguments.output),
                  is_json ? Json(open.groups) : Json(fmt::format("{}", fmt::join(open.groups, " ")))});
  }
  report.end_list();
  report.finish();
  return {};
}

Status abort_open_transaction(const TransactionArguments& arguments, Session& session) {
  const client::AbortOutcome outcome = STROM_TRY(session.run(
      [&](Deadline until) { return client::abort_transaction(session.connection(), arguments.id, until); }));
  const bool aborted = outcome == client::AbortOutcome::kAborted;
  const std::string shown = excerpt(arguments.id, 200);
  if (outcome == client::AbortOutcome::kCommitted && !arguments.if_open) {
    return make_error(ErrorCode::kInvalidConfig,
                      "transaction '{}' was not aborted, because its producer has committed it", shown);
  }
  if (!aborted && !arguments.if_open) {
    return make_error(ErrorCode::kInvalidConfig,
                      "transactional ID '{}' has no open transaction; see `strom transaction list`", shown);
  }
  if (arguments.output == Output::kJson) return print_json({{"id", arguments.id}, {"aborted", aborted}});
  if (aborted) fmt::print("aborted transaction '{}', and fenced its producer\n", shown);
  return {};
}

}  // namespace

Command add_transaction_command(CLI::App& app) {
  auto arguments = std::make_shared<TransactionArguments>();
  CLI::App* parent =
      app.add_subcommand("transaction", "List and abort the open transactions of Kafka producers.");
  parent->require_subcommand(1);
  CLI::App* list_app = parent->add_subcommand("list", "List open transactions, oldest first.");
  list_app
      ->add_option("--topic", arguments->topic,
                   "List only transactions that write to this topic, given by its name or its table's.")
      ->option_text("TOPIC");
  CLI::App* abort_app = parent->add_subcommand("abort", "Abort an open transaction, and fence its producer.");
  abort_app->add_option("ID", arguments->id, "Transactional ID of the producer.")->required();
  abort_app->add_flag("--if-open", arguments->if_open, "Succeed if the transaction has already ended.");
  for (CLI::App* command : {list_app, abort_app}) {
    add_output_option(*command, arguments->output);
    add_server_options(*command, arguments->server);
  }
  return choose({with_session(list_app, arguments, list_open_transactions),
                 with_session(abort_app, arguments, abort_open_transaction)});
}

}  // namespace strom::app

#include "strom/demo/guide.h"

#include <cerrno>
#include <filesystem>

#include "base/shell_word.h"
#include "strom/demo/rows.h"

namespace strom::app::demo {
namespace {

constexpr std::string_view kRevenueQuery = R"(
      SELECT country, category, count(*) AS orders, sum(total) AS revenue
      FROM orders JOIN products USING (product_id) JOIN customers USING (customer_id)
      GROUP BY country, category ORDER BY revenue DESC LIMIT 10)";
constexpr std::string_view kTrendingQuery = R"(
      SELECT name, count(*) AS views, max(viewed_at) AS last_view
      FROM page_views JOIN products USING (product_id)
      WHERE epoch(viewed_at) > epoch(now()) - 60
      GROUP BY name ORDER BY views DESC LIMIT 5)";

// Quotes the word for a POSIX shell, if it needs that.
std::string shell_word(std::string_view word) {
  constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/@";
  if (word.find_first_not_of(kPlain) == std::string_view::npos) return std::string(word);
  return single_quoted(word);
}

std::string absolute_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

// A name without a slash was found on PATH.
std::string program_word() {
  const std::string name = program_invocation_name;
  if (!name.contains('/')) return name.empty() ? "strom" : shell_word(name);
  return shell_word(absolute_path(name.starts_with("./") ? name.substr(2) : name));
}

std::string connection_flags(const ServerArguments& server) {
  std::string flags;
  const auto add = [&flags](std::string_view flag, const std::string& value) {
    if (!value.empty()) flags += fmt::format(" {} {}", flag, shell_word(value));
  };
  const LoginArguments& login = server.login;
  if (!server.default_servers) add("--server", server.servers);
  add("--profile", login.profile);
  add("--user", login.user);
  add("--password-file", absolute_path(login.password_file));
  add("--sasl-mechanism", login.mechanism);
  if (login.tls) flags += *login.tls ? " --tls" : " --no-tls";
  add("--tls-ca", absolute_path(login.tls_ca));
  add("--tls-cert", absolute_path(login.tls_cert));
  add("--tls-key", absolute_path(login.tls_key));
  return flags;
}

}  // namespace

Guide::Guide(const ServerArguments& server, std::string database)
    : program_(program_word()), flags_(connection_flags(server)), database_(std::move(database)) {}

std::string Guide::command(std::string_view words) const {
  return fmt::format("    {} {}{}\n", program_, words, flags_);
}

std::string Guide::sql(std::string_view query) const {
  return fmt::format("    {} sql --database {}{} '{}'\n", program_, database_, flags_, query);
}

std::string Guide::things_to_try(Features features) const {
  std::string text;
  const auto add = [&text](std::string_view title, const std::string& command) {
    text += fmt::format("\n{}:\n{}", title, command);
  };
  if (features.with_sql) {
    add("Join three tables to find the best markets", sql(kRevenueQuery));
    add("See the most viewed products of the last minute, which are fresh on every run", sql(kTrendingQuery));
  } else {
    add("Read some page views", command(fmt::format("scan {}.page_views --no-lake --limit 10", database_)));
  }
  add("Look up a customer by primary key", command(fmt::format("lookup {}.customers 42", database_)));
  const std::string_view start = features.with_sql ? "-10" : "latest";  // a relative offset needs strom-lake
  add("Follow the orders as they are placed, updated and deleted (Ctrl-C ends it)",
      command(fmt::format("scan {}.orders --changelog --from {} --follow --columns order_id,status,total",
                          database_, start)));
  if (features.with_lake) add("See how far the lake is behind", command("lake status"));
  return text;
}

std::string Guide::removal(bool whole_database) const {
  if (whole_database) return command(fmt::format("database drop {} --cascade --purge", database_));
  std::string text;
  for (const std::string_view table : kTableNames)
    text += command(fmt::format("table drop {}.{} --purge", database_, table));
  return text;
}

}  // namespace strom::app::demo

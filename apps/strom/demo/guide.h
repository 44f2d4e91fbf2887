// Guide: the commands that the demo suggests. They repeat the program's path and the connection flags of
// this run, so that they work in another terminal and directory. Lives on: the command's thread.
#pragma once

#include <string>
#include <string_view>

#include "cli/session.h"

namespace strom::app::demo {

class Guide {
 public:
  Guide(const ServerArguments& server, std::string database);

  // `with_sql`: strom-lake is installed on this machine. `with_lake`: the tables are lake tables.
  struct Features {
    bool with_sql = false;
    bool with_lake = false;
  };
  std::string things_to_try(Features features) const;
  // Drops the database, or else only the demo's tables.
  std::string removal(bool whole_database) const;

 private:
  std::string command(std::string_view words) const;
  std::string sql(std::string_view query) const;

  const std::string program_;
  const std::string flags_;
  const std::string database_;
};

}  // namespace strom::app::demo

#include "metastore/zookeeper_testing.h"

#include <csignal>
#include <filesystem>

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metastore/server_testing.h"

namespace strom::metastore {

ZooKeeperProcess::ZooKeeperProcess() {
  std::string pattern = std::filesystem::temp_directory_path() / "strom-zookeeper-XXXXXX";
  server_ = {.directory = ::mkdtemp(pattern.data()), .port = free_port(), .tick_ms = 100};
  start();
}

ZooKeeperProcess::~ZooKeeperProcess() {
  kill();
  std::error_code ignored;
  std::filesystem::remove_all(server_.directory, ignored);
}

ZooKeeperProcess& ZooKeeperProcess::shared() {
  static ZooKeeperProcess process;
  return process;
}

ZooKeeperConfig ZooKeeperProcess::config() const {
  std::string test = ::testing::UnitTest::GetInstance()->current_test_info()->name();
  return {.servers = server_.address(),
          .root = "tests/" + test.substr(0, test.find('/')),
          .session_timeout = std::chrono::seconds(20),
          .connection_timeout = std::chrono::seconds(25)};
}

void ZooKeeperProcess::start() {
  auto command = server_.prepare();
  ASSERT_TRUE(command.ok()) << command.error().message;
  process_ = start_test_server(*command, server_.directory + "/log");
}

void ZooKeeperProcess::kill() {
  if (process_ <= 0) return;
  ::kill(process_, SIGKILL);
  ::waitpid(process_, nullptr, 0);
  process_ = 0;
}

}  // namespace strom::metastore

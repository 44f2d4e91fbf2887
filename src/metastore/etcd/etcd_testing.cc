#include "metastore/etcd/etcd_testing.h"

#include <csignal>
#include <filesystem>

#include <gtest/gtest.h>
#include <sys/wait.h>

#include "base/source_tree_testing.h"
#include "metastore/server_testing.h"

namespace strom::metastore {

EtcdProcess::EtcdProcess(std::vector<std::string> flags)
    : directory_(std::filesystem::temp_directory_path() / "strom-etcd-XXXXXX"),
      url_(fmt::format("http://127.0.0.1:{}", free_port())),
      command_(std::move(flags)) {
  EXPECT_NE(::mkdtemp(directory_.data()), nullptr);
  const char* chosen = std::getenv("STROM_TEST_ETCD");
  const std::string peer = fmt::format("http://127.0.0.1:{}", free_port());
  command_.insert(command_.begin(),
                  {chosen != nullptr ? chosen : source_path("build/etcd"), "--data-dir=" + data_directory(),
                   "--listen-client-urls=" + url_, "--advertise-client-urls=" + url_,
                   "--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer,
                   "--initial-cluster=default=" + peer, "--heartbeat-interval=10", "--election-timeout=100"});
  start();
}

EtcdProcess::~EtcdProcess() {
  kill();
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

EtcdProcess& EtcdProcess::shared() {
  static EtcdProcess process;
  return process;
}

EtcdConfig EtcdProcess::config() const {
  return {.endpoints = url_,
          .root = ::testing::UnitTest::GetInstance()->current_test_info()->name(),
          .session_timeout = std::chrono::seconds(60),
          .connection_timeout = std::chrono::seconds(25)};
}

void EtcdProcess::start() { process_ = start_test_server(command_, directory_ + "/log"); }

void EtcdProcess::kill() {
  if (process_ <= 0) return;
  ::kill(process_, SIGKILL);
  ::waitpid(std::exchange(process_, 0), nullptr, 0);
}

}  // namespace strom::metastore

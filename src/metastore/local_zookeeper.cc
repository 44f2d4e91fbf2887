#include "metastore/local_zookeeper.h"

#include <filesystem>
#include <fstream>

namespace strom::metastore {

namespace {

constexpr std::string_view kJar = "/usr/share/java/zookeeper.jar";    // names what it needs beside it
constexpr std::string_view kLogging = "/etc/zookeeper/conf_example";  // how it logs

}  // namespace

std::string LocalZooKeeper::address() const { return fmt::format("127.0.0.1:{}", port); }

Result<std::vector<std::string>> LocalZooKeeper::prepare() const {
  std::error_code error;
  if (!std::filesystem::exists(kJar, error)) {
    return make_error(ErrorCode::kInvalidConfig, "ZooKeeper not found at {}: install the package zookeeper",
                      kJar);
  }
  const std::filesystem::path path = std::filesystem::absolute(directory, error);
  std::filesystem::create_directories(path, error);
  const std::string config = path / "zoo.cfg";
  std::ofstream file(config);
  file << fmt::format(
      "dataDir={}\nclientPort={}\nclientPortAddress=127.0.0.1\ntickTime={}\nmaxSessionTimeout={}\n"
      "maxClientCnxns=0\nadmin.enableServer=false\n",
      (path / "data").string(), port, tick_ms, 1000 * tick_ms);
  if (!file.flush()) return make_error(ErrorCode::kInvalidConfig, "failed to write {}", config);
  return std::vector<std::string>{"java",
                                  "-Xmx256m",
                                  "-XX:+UseSerialGC",
                                  "-XX:TieredStopAtLevel=1",
                                  "-Dzookeeper.forceSync=no",
                                  "-cp",
                                  fmt::format("{}:{}", kLogging, kJar),
                                  "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                                  config};
}

}  // namespace strom::metastore

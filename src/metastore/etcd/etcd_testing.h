// EtcdProcess: a member of etcd for tests, with its own directory and ports. It runs $STROM_TEST_ETCD, or
// else what tools/fetch_etcd has unpacked.
#pragma once

#include <sys/types.h>

#include "metastore/etcd/etcd.h"
#include "metastore/etcd/launch.h"

namespace strom::metastore {

class EtcdProcess {
 public:
  // Starts it. Clients wait until it answers.
  explicit EtcdProcess(std::vector<std::string> flags = required_etcd_flags());
  ~EtcdProcess();
  EtcdProcess(const EtcdProcess&) = delete;
  EtcdProcess& operator=(const EtcdProcess&) = delete;

  static EtcdProcess& shared();
  // Has a root of its own for the test that runs.
  EtcdConfig config() const;
  std::string data_directory() const { return directory_ + "/data"; }

  void kill();
  void start();

 private:
  std::string directory_;
  std::string url_;
  std::vector<std::string> command_;
  pid_t process_ = 0;
};

}  // namespace strom::metastore

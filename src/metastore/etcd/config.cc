#include "metastore/etcd/config.h"

namespace strom::metastore {

EtcdConfig EtcdConfig::from(const Options& options) {
  const auto setting = [&options](Option<std::string> option) {
    return tls::Setting{std::string(option_rows()[option.row].key), options.get(option)};
  };
  return {.endpoints = options.get(option::kEtcdEndpoints),
          .root = options.get(option::kEtcdRoot),
          .session_timeout = options.get(option::kEtcdSessionTimeout),
          .connection_timeout = options.get(option::kEtcdConnectionTimeout),
          .tls = {.certificate = setting(option::kEtcdCertificatePath),
                  .key = setting(option::kEtcdKeyPath),
                  .ca = setting(option::kEtcdCaPath)}};
}

}  // namespace strom::metastore

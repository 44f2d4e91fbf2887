#include "objectstore/token_file_systems.h"

#include "objectstore/aws_transport.h"
#include "objectstore/s3_file_system.h"
#include "objectstore/token.h"

namespace strom::objectstore {

Result<std::unique_ptr<fs::FileSystem>> TokenFileSystems::operator()(async::Runtime& runtime,
                                                                     const std::string& directory,
                                                                     const fs::AccessToken& token) const {
  if (!is_object_uri(directory)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "remote storage at {} is not supported; expected an object store or a file path",
                      directory);
  }
  Config config = STROM_TRY(config_of_token(token, process_environment));
  const std::scoped_lock lock(transports_->mutex);
  std::shared_ptr<Transport>& transport = transports_->by_region[config.region];
  if (transport == nullptr) transport = STROM_TRY(make_aws_transport(config));
  return S3FileSystem::open(runtime, directory, std::move(config), transport);
}

}  // namespace strom::objectstore

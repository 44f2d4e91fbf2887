#include "server/core/client_errors.h"

namespace strom::server {

Error error_for_writer(Error error, ClientKind client) {
  if (error.code == ErrorCode::kDiskWriteLocked && client != ClientKind::kOther)
    error.code = ErrorCode::kStorage;
  return error;
}

Error error_for_lookup(Error error, ClientKind client) {
  if (error.code == ErrorCode::kPartitionNotExists && client == ClientKind::kOther) {
    error.code = ErrorCode::kUnknownTableOrBucket;
  }
  return error_for_writer(std::move(error), client);  // a lookup may insert
}

Error error_for_scanner(Error error) {
  switch (error.code) {
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kUnknownTableOrBucket:
    case ErrorCode::kLogStorage:
    case ErrorCode::kKvStorage:
    case ErrorCode::kCorruptMessage:
    case ErrorCode::kCorruptRecord:
      break;
    case ErrorCode::kNetwork:  // the server is stopping, or cut off from the metadata store
    case ErrorCode::kLeaderNotAvailable:
      error.code = ErrorCode::kNotLeaderOrFollower;
      break;
    case ErrorCode::kTableNotExist:
    case ErrorCode::kPartitionNotExists:
      error.code = ErrorCode::kUnknownTableOrBucket;
      break;
    default:
      if (is_retriable(error.code)) error.code = ErrorCode::kStorage;
  }
  return error;
}

}  // namespace strom::server

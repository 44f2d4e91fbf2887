#include "kafka/error.h"

namespace strom::kafka {

Code code_of(ErrorCode code) {
  if (code >= embed(Code::kUnknownServerError))
    return static_cast<Code>(static_cast<int32_t>(code) - static_cast<int32_t>(embed(Code::kNone)));
  switch (code) {
    case ErrorCode::kNone:
      return Code::kNone;
    case ErrorCode::kLogOffsetOutOfRange:
      return Code::kOffsetOutOfRange;
    case ErrorCode::kCorruptMessage:
    case ErrorCode::kCorruptRecord:
      return Code::kCorruptMessage;
    case ErrorCode::kDatabaseNotExist:
    case ErrorCode::kTableNotExist:
    case ErrorCode::kUnknownTableOrBucket:
      return Code::kUnknownTopicOrPartition;
    // Consumers do not retry LEADER_NOT_AVAILABLE in a fetch response.
    case ErrorCode::kLeaderNotAvailable:
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kFencedLeaderEpoch:
    case ErrorCode::kNetwork:
      return Code::kNotLeaderOrFollower;
    case ErrorCode::kRequestTimeOut:
      return Code::kRequestTimedOut;
    case ErrorCode::kRecordTooLarge:
      return Code::kMessageTooLarge;
    case ErrorCode::kInvalidTable:
    case ErrorCode::kInvalidDatabase:
      return Code::kInvalidTopic;
    case ErrorCode::kNotEnoughReplicas:
      return Code::kNotEnoughReplicas;
    case ErrorCode::kNotEnoughReplicasAfterAppend:
      return Code::kNotEnoughReplicasAfterAppend;
    case ErrorCode::kInvalidRequiredAcks:
      return Code::kInvalidRequiredAcks;
    case ErrorCode::kAuthorization:
      return Code::kTopicAuthorizationFailed;
    case ErrorCode::kUnsupportedVersion:
      return Code::kUnsupportedVersion;
    case ErrorCode::kTableAlreadyExist:
      return Code::kTopicAlreadyExists;
    case ErrorCode::kBucketMaxNum:
      return Code::kInvalidPartitions;
    case ErrorCode::kInvalidReplicationFactor:
      return Code::kInvalidReplicationFactor;
    case ErrorCode::kInvalidConfig:
    case ErrorCode::kInvalidAlterTable:
      return Code::kInvalidConfig;
    case ErrorCode::kNotCoordinatorLeader:
      return Code::kNotController;
    case ErrorCode::kOutOfOrderSequence:
      return Code::kOutOfOrderSequenceNumber;
    case ErrorCode::kInvalidProducerId:
      return Code::kInvalidProducerEpoch;
    case ErrorCode::kUnknownWriterId:
      return Code::kUnknownProducerId;
    default:
      return is_retriable(code) ? Code::kStorageError : Code::kUnknownServerError;
  }
}

}  // namespace strom::kafka

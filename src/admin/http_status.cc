#include "admin/http_status.h"

#include "base/contains.h"
#include "client/retry.h"

namespace strom::admin {

int http_status(ErrorCode code, HttpRoutes routes) {
  using enum ErrorCode;
  struct Rule {
    int status;
    int routes;
    std::vector<ErrorCode> codes;
  };
  static const std::vector<Rule> kRules = {
      {400, kApiRoutes | kCatalogRoutes, {kInvalidConfig, kLakeStorageNotConfigured}},
      {400, kApiRoutes, {kInvalidDatabase, kInvalidTable, kInvalidAlterTable, kNonPrimaryKeyTable, kConfig}},
      {400, kApiRoutes, {kPartitionSpecInvalid, kTableNotPartitioned, kPartitionMaxNum}},
      {400, kApiRoutes, {kBucketMaxNum, kInvalidReplicationFactor, kSecurityDisabled}},
      {400, kUploadRows, {kCorruptRecord, kCorruptMessage}},
      {403, kApiRoutes | kCatalogRoutes | kUploadBody | kUploadRows, {kAuthorization}},
      {403, kCatalogRoutes, {kSecurityToken}},
      {404, kApiRoutes | kCatalogRoutes | kUploadRows, {kDatabaseNotExist, kTableNotExist}},
      {404, kApiRoutes | kUploadRows, {kPartitionNotExists}},
      {404, kApiRoutes, {kServerNotExist}},
      {408, kUploadBody, {kRequestTimeOut}},
      {409, kApiRoutes, {kDatabaseAlreadyExist, kTableAlreadyExist, kLakeTableAlreadyExist}},
      {409, kApiRoutes, {kPartitionAlreadyExists, kInsufficientKvLeaderReplicaCapacity}},
      {409, kApiRoutes, {kInvalidServerRackInfo, kRebalanceFailure, kNoRebalanceInProgress}},
      {409, kApiRoutes, {kIneligibleReplica, kInvalidUpdateVersion}},
      {413, kUploadBody, {kRecordTooLarge}},
      {415, kUploadBody, {kUnsupportedVersion}},
      {500, kCatalogRoutes, {kLakeSnapshotNotExist, kStorage}},
      {503, kUploadBody, {kNetwork}},
      {503, kUploadRows, {kAuthenticate}},
      {504, kApiRoutes | kUploadRows, {kRequestTimeOut}},
      {503, kCatalogRoutes, {kRequestTimeOut}},
      {507, kUploadBody, {kStorage}},
      {507, kUploadRows, {kDiskWriteLocked}}};
  for (const Rule& rule : kRules) {
    if ((rule.routes & routes) != 0 && contains(rule.codes, code)) return rule.status;
  }
  if (routes != kUploadBody && client::may_pass(code)) return 503;
  return routes == kUploadBody || routes == kUploadRows ? 400 : 500;
}

}  // namespace strom::admin

#include "model/features.h"

#include <vector>

#include <nlohmann/json.hpp>

#include "model/json.h"
#include "model/lake_layout.h"
#include "model/mirror.h"
#include "model/pipeline_rules.h"
#include "model/refill.h"
#include "model/table_index.h"

namespace strom::model {

const Features& supported_features() {
  static const Features features{
      std::string(feature::kConsumerGroups),    std::string(feature::kConsumerProtocol),
      std::string(feature::kDisklessTables),    std::string(feature::kIngest),
      std::string(feature::kIngestRepair),      std::string(feature::kKafkaTopics),
      std::string(feature::kLakeLayout),        std::string(feature::kPeerIdentity),
      std::string(feature::kBackupCopies),      std::string(feature::kLakeRemovals),
      std::string(feature::kSequenceGroups),    std::string(feature::kSecondaryIndexes),
      std::string(feature::kKafkaTransactions), std::string(feature::kKafkaAcls),
      std::string(feature::kRegistryMetadata),  std::string(feature::kKafkaTimestamps),
      std::string(feature::kMirrors),           std::string(feature::kIngestColumnLists),
      std::string(feature::kHideExpired),       std::string(feature::kOrderedIndexes),
      std::string(feature::kLogicalTypes),      std::string(feature::kRefills),
  };
  return features;
}

std::string FeatureList::added_to(std::string_view registration) const {
  Json json = parse_json_object(registration, ErrorCode::kUnknownServerError).value();
  if (names) json[kOwnMember]["features"] = json_of(std::vector<std::string>(names->begin(), names->end()));
  return dump_json(json);
}

Result<FeatureList> FeatureList::parse_json(std::string_view registration) {
  constexpr ErrorCode kMalformed = ErrorCode::kUnknownServerError;
  const Json json = STROM_TRY(parse_json_object(registration, kMalformed));
  const Json* own = JsonObject(json, kMalformed, "server node").find(kOwnMember);
  if (own == nullptr) return FeatureList();
  const JsonObject object(*own, kMalformed, "server node");
  STROM_TRY(object.check());
  const std::vector<std::string> listed = STROM_TRY(object.texts_or_none("features"));
  return FeatureList{Features(listed.begin(), listed.end())};
}

std::string with_supported_features(std::string_view registration) {
  return FeatureList{supported_features()}.added_to(registration);
}

}  // namespace strom::model

#include "kafka/api.h"

#include "base/check.h"

namespace strom::kafka {
namespace {

constexpr Api kApis[] = {
#define STROM_KAFKA_API(name, key, ...) {ApiKey::k##name, #name, __VA_ARGS__},
#include "kafka/api.inc"
#undef STROM_KAFKA_API
};

}  // namespace

std::span<const Api> apis() { return kApis; }

const Api* find_api(int16_t key) {
  for (const Api& api : kApis) {
    if (api.key == static_cast<ApiKey>(key)) return &api;
  }
  return nullptr;
}

const Api& api_of(ApiKey key) {
  const Api* api = find_api(static_cast<int16_t>(key));
  STROM_CHECK(api != nullptr, "Kafka API {} is not in the table", static_cast<int16_t>(key));
  return *api;
}

}  // namespace strom::kafka

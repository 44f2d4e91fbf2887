#include "tests/fuzz/member_lists.h"

#include "model/store_generation.h"
#include "strom/metadata/member_list.h"

namespace strom::fuzz {

void member_lists(ByteView input) {
  const auto generation = model::StoreGeneration::parse(as_text(input));
  STROM_CHECK(model::StoreGeneration::parse(generation.to_string()) == generation,
              "a generation is read differently");
  const auto members = app::parse_member_list(as_text(input));
  if (!members.ok()) return;
  for (const app::ListedMember& member : *members) {
    const std::string text =
        fmt::format("{}={}:{}", member.name, member.client.to_string(), member.peer.port);
    const auto again = app::parse_member_list(text);
    STROM_CHECK(again.ok() && again->size() == 1 && again->front().peer == member.peer,
                "{} is read differently", text);
  }
}

std::vector<Buffer> member_list_seeds() {
  return {seed({}, "a=host, b=10.0.0.2:1,c=[::1]:2:3"), seed({}, "1 77")};
}

}  // namespace strom::fuzz

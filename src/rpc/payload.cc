#include "rpc/payload.h"

#include <cstring>
#include <variant>

namespace strom::rpc {

void Payload::add(async::FileRange range) {
  if (range.size == 0) return;
  size_ += range.size;
  ranges_.push_back({slices().size(), std::move(range)});
}

void Payload::add(const Payload& other) {
  if (several_.empty() && !other.several_.empty()) several_.reserve(1 + other.several_.capacity());
  const auto add_part = [this](const auto& part) { add(part); };
  other.visit(add_part, add_part);
}

std::span<const Slice> Payload::parts() const {
  STROM_CHECK(!has_file_ranges(), "a payload with file ranges is used as memory");
  return slices();
}

Slice Payload::flatten() const {
  if (parts().empty()) return {};
  if (several_.empty()) return only_;
  SharedBuffer whole(size_);
  uint8_t* to = whole.data();
  for (const Slice& part : several_) {
    std::memcpy(to, part.data(), part.size());
    to += part.size();
  }
  return Slice(whole);
}

async::Task<Result<Payload>> load_file_ranges(async::EventLoop& loop, Payload payload) {
  std::vector<std::variant<Slice, async::FileRange>> parts;
  const auto keep = [&parts](const auto& part) { parts.emplace_back(part); };
  payload.visit(keep, keep);
  Payload loaded;
  for (auto& part : parts) {
    if (auto* range = std::get_if<async::FileRange>(&part)) {
      loaded.add(STROM_CO_TRY(co_await async::read_range(loop, *range)));
    } else {
      loaded.add(std::get<Slice>(std::move(part)));
    }
  }
  co_return loaded;
}

}  // namespace strom::rpc

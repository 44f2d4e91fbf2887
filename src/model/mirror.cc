#include "model/mirror.h"

#include <charconv>
#include <vector>

#include "base/display_text.h"
#include "base/strings.h"

namespace strom::model {

namespace {

constexpr size_t kMirrorIdDigits = 16;
constexpr std::string_view kSealedWord = "sealed";

}  // namespace

uint64_t MirrorMark::writer() const {
  uint64_t number = 0;
  std::from_chars(id.data(), id.data() + id.size(), number, 16);
  if (sealed) number = ~number;
  return number == 0 ? 1 : number;
}

std::string MirrorMark::to_string() const {
  return fmt::format("{}/{}{}{}", pipeline, id, sealed ? "/" : "", sealed ? kSealedWord : "");
}

Result<MirrorMark> MirrorMark::parse(std::string_view text) {
  const std::vector<std::string_view> parts = split(text, '/');
  const bool sealed = parts.size() == 3 && parts[2] == kSealedWord;
  if ((parts.size() != 2 && !sealed) || invalid_name_reason(parts[0]) || parts[1].size() != kMirrorIdDigits ||
      parts[1].find_first_not_of("0123456789abcdef") != std::string_view::npos) {
    return make_error(ErrorCode::kInvalidConfig,
                      "invalid value '{}' for '{}', which only `strom ingest create --mode mirror` sets",
                      excerpt(text), kMirrorKey);
  }
  return MirrorMark{std::string(parts[0]), std::string(parts[1]), sealed};
}

std::optional<MirrorMark> mirror_of(const Properties& properties) {
  const std::string* value = properties.find(kMirrorKey);
  if (value == nullptr) return std::nullopt;
  Result<MirrorMark> mark = MirrorMark::parse(*value);
  // TableOptions::parse() refuses a value that cannot be read. If one gets here, it still keeps writers out.
  return mark.ok() ? *std::move(mark) : MirrorMark{.sealed = true};
}

std::string mirror_refusal(const TablePath& table, const MirrorMark& mark) {
  if (mark.sealed) {
    return fmt::format(
        "{0} is being promoted; retry, or repeat `strom ingest promote {1} {0} --force` if that was "
        "interrupted",
        table, mark.pipeline);
  }
  return fmt::format(
      "{0} is a mirror that only pipeline {1} writes; write to its source, or run `strom ingest promote {1} "
      "{0}`",
      table, mark.pipeline);
}

}  // namespace strom::model

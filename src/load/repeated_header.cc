#include "load/repeated_header.h"

#include "base/contains.h"

namespace strom::load {

namespace {

// A concatenated file brings its byte order mark, after which quotes were read as text.
std::string_view header_cell_name(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) {
    text.remove_prefix(kByteOrderMark.size());
    if (text.size() > 1 && text.starts_with('"') && text.ends_with('"'))
      text = text.substr(1, text.size() - 2);
  }
  return text::trim_spaces(text);
}

}  // namespace

RepeatedHeader::RepeatedHeader(const std::vector<std::string>& names, const ReadOptions& options) {
  if (options.no_header || options.keep_header_rows) return;
  for (const std::string& name : names) {
    const std::string& trimmed = names_.emplace_back(text::trim_spaces(name));
    if (!trimmed.empty()) endings_.set(static_cast<unsigned char>(trimmed.back()));
  }
}

Result<bool> RepeatedHeader::matches(std::span<const text::CsvCell> cells) const {
  if (names_.empty() || cells.size() < names_.size()) return false;
  const std::string_view last = header_cell_name(cells[names_.size() - 1].text);
  if (last.empty() || !endings_[static_cast<unsigned char>(last.back())] || !contains(names_, last))
    return false;
  // Names such as 0,1,2 are likely to occur as values.
  if (std::ranges::all_of(names_,
                          [](const std::string& name) { return name.empty() || text::plain_digits(name); }))
    return false;
  std::vector<std::string> found;
  for (const text::CsvCell& cell : cells) found.emplace_back(header_cell_name(cell.text));
  while (found.back().empty()) found.pop_back();
  if (found == names_) return true;
  std::vector<std::string> expected = names_;
  std::ranges::sort(expected);
  std::ranges::sort(found);
  if (found != expected) return false;
  return make_error(
      ErrorCode::kCorruptRecord,
      "the header is repeated in another order; name the files instead of concatenating them, or "
      "use --keep-header-rows if this line is data");
}

}  // namespace strom::load

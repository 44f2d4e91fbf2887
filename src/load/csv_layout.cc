// infer_csv_layout() of infer_schema.h.
#include <algorithm>
#include <map>

#include "load/csv_header.h"
#include "load/infer_schema.h"

namespace strom::load {

namespace {

constexpr size_t kSampledLines = 5 * kMaxTitleLines;

struct SampleLine {
  uint64_t number = 0;
  size_t fields = 0;
  size_t filled = 0;
  bool has_index = false;  // only its first field is empty
  bool has_number = false;
  std::string content;
};

// The first lines of a file that are not blank, split by one delimiter.
struct CsvSample {
  std::vector<SampleLine> marked;  // These are the leading lines that start with #.
  std::vector<SampleLine> lines;
};

SampleLine sample_line(std::span<const text::CsvCell> cells, uint64_t number, char delimiter) {
  const size_t filled =
      cells.size() - static_cast<size_t>(std::ranges::count_if(cells, &text::CsvCell::is_missing));
  const bool has_number = std::ranges::any_of(cells, [](const text::CsvCell& cell) {
    return text::plain_digits(text::trim_spaces(cell.text)).has_value();
  });
  return {number,     cells.size(),
          filled,     cells[0].is_missing() && filled + 1 == cells.size(),
          has_number, record_text(cells, {.delimiter = delimiter})};
}

Result<CsvSample> sample_csv(const std::string& head, char delimiter, const ReadOptions& options) {
  const auto bytes = text::bytes_of(head);
  text::CsvReader reader(*bytes);
  for (uint64_t i = 0; i < options.skip_lines && reader.line() == i + 1; ++i) STROM_TRY(reader.skip_line());
  CsvSample sample;
  for (; sample.lines.size() < kSampledLines; reader.advance()) {
    const auto cells = reader.peek(options.dialect(delimiter));
    if (!cells.ok() || cells->empty()) break;
    SampleLine line = sample_line(*cells, reader.line(), delimiter);
    if (line.filled == 0) continue;
    const bool marked =
        sample.lines.empty() && !options.no_header && !(*cells)[0].quoted && line.content.starts_with('#');
    (marked ? sample.marked : sample.lines).push_back(std::move(line));
  }
  // If every line starts with #, the mark is data.
  if (sample.lines.empty()) sample.lines.swap(sample.marked);
  return sample;
}

// Returns the number of the line, such as "#id,name", that is the header although it starts with #. It is as
// wide as the rows, and the first unmarked line does not look like a header itself.
std::optional<uint64_t> marked_header_line(const CsvSample& sample, size_t usual_fields) {
  const auto fits = [&](const SampleLine& line) { return line.fields == usual_fields; };
  if (sample.marked.empty() || !fits(sample.marked.back())) return std::nullopt;
  const SampleLine& next = sample.lines[0];
  const bool names_follow = !next.has_number && (next.filled == next.fields || next.has_index);
  if (names_follow && std::ranges::any_of(sample.lines, &SampleLine::has_number)) return std::nullopt;
  std::optional<uint64_t> header;
  for (auto line = sample.marked.rbegin(); line != sample.marked.rend() && fits(*line); ++line) {
    if (!reads_as_comment(line->content)) header = line->number;
  }
  if (!header && next.has_number) header = sample.marked.back().number;
  return header;
}

// A title fills at most half of the usual fields. Lines are skipped only if what follows them looks like a
// header.
uint64_t header_line(const CsvSample& sample, size_t usual_fields) {
  if (const auto marked = marked_header_line(sample, usual_fields)) return *marked;
  const auto header = std::ranges::find_if(
      sample.lines, [&](const SampleLine& line) { return line.filled * 2 > usual_fields || line.has_index; });
  return header == sample.lines.end() || header->has_number ? sample.lines[0].number : header->number;
}

CsvLayout layout_with_header(const CsvSample& sample, char delimiter, size_t usual_fields) {
  CsvLayout layout{delimiter, header_line(sample, usual_fields) - 1};
  for (const std::vector<SampleLine>* lines : {&sample.marked, &sample.lines}) {
    for (const SampleLine& line : *lines) {
      if (line.number <= layout.skip_lines) layout.titles.push_back(line.content);
    }
  }
  return layout;
}

}  // namespace

// The delimiter is the one with which most lines agree on their width.
Result<CsvLayout> infer_csv_layout(text::ByteStream& text, const ReadOptions& options) {
  std::string head;
  constexpr size_t kSampleBytes = size_t{1} << 20;
  for (std::string_view chunk = " "; !chunk.empty() && head.size() < kSampleBytes; head += chunk)
    chunk = STROM_TRY(text.next());
  CsvLayout best{options.delimiter.value_or(options.cells.decimal_comma ? ';' : ','), options.skip_lines};
  // A file of one column has no delimiter to find, but may have comments.
  const CsvSample plain = STROM_TRY(sample_csv(head, best.delimiter, options));
  if (!plain.marked.empty()) best = layout_with_header(plain, best.delimiter, plain.lines[0].fields);
  std::pair<size_t, size_t> best_rank;
  for (const char delimiter : options.delimiter ? std::string(1, *options.delimiter) : std::string("\t;|,")) {
    const CsvSample sample = STROM_TRY(sample_csv(head, delimiter, options));
    std::map<size_t, size_t> widths;
    for (const SampleLine& line : sample.lines) {
      if (line.fields > 1) ++widths[line.fields];
    }
    const auto usual = std::ranges::max_element(
        widths, {}, [](const auto& width) { return std::pair(width.second, width.first); });
    if (usual == widths.end()) continue;
    const bool ragged = options.pad_rows && sample.lines[0].fields >= widths.rbegin()->first;
    if (usual->second * 2 < sample.lines.size() && !ragged) continue;
    if (delimiter == ',' && options.cells.decimal_comma && sample.lines[0].fields == 1) continue;
    const std::pair rank(usual->second, usual->first);
    if (rank <= best_rank) continue;
    best_rank = rank;
    best = options.no_header ? CsvLayout{delimiter, options.skip_lines}
                             : layout_with_header(sample, delimiter, usual->first);
  }
  return best;
}

}  // namespace strom::load

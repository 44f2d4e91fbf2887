#include "cli/output/row_output.h"

#include "cli/choice.h"

namespace strom::app {

namespace {

void add_output_formats(CLI::App& command, RowOutput& output, bool parquet) {
  std::vector<std::pair<std::string, RowOutput>> formats{
      {"table", RowOutput::kTable}, {"csv", RowOutput::kCsv},     {"spreadsheet", RowOutput::kSpreadsheet},
      {"json", RowOutput::kJson},   {"arrow", RowOutput::kArrow}, {"arrow-stream", RowOutput::kArrowStream}};
  if (parquet) formats.emplace_back("parquet", RowOutput::kParquet);
  command
      .add_option("-o,--output", output, "Output format. Use arrow for a file and arrow-stream for a pipe.")
      ->transform(choice_of(formats))
      ->option_text(std::string("table|csv|spreadsheet|json|arrow|arrow-stream") +
                    (parquet ? "|parquet" : ""));
}

}  // namespace

void add_row_output_option(CLI::App& command, RowOutput& output) {
  add_output_formats(command, output, false);
}
void add_query_output_option(CLI::App& command, RowOutput& output) {
  add_output_formats(command, output, true);
}

std::unique_ptr<RowSink> open_sink(RowOutput output, const std::vector<model::Column>& columns) {
  switch (output) {
    case RowOutput::kTable:
      return write_table(stdout, columns);
    case RowOutput::kCsv:
      return write_csv(stdout, columns);
    case RowOutput::kSpreadsheet:
      return write_spreadsheet_csv(stdout, columns);
    case RowOutput::kJson:
      return write_json(stdout, columns);
    case RowOutput::kArrow:
      return write_arrow(stdout, columns, format::arrow::IpcKind::kFile);
    case RowOutput::kArrowStream:
      return write_arrow(stdout, columns, format::arrow::IpcKind::kStream);
    case RowOutput::kParquet:
      break;
  }
  return nullptr;
}

}  // namespace strom::app

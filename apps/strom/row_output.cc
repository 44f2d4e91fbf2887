#include "row_output.h"

namespace strom::app {

void add_row_output_option(CLI::App& command, RowOutput& output) {
  command.add_option("--output", output, "Output format. Use arrow for a file and arrow-stream for a pipe.")
      ->transform(CLI::CheckedTransformer(
          std::vector<std::pair<std::string, RowOutput>>{{"table", RowOutput::kTable},
                                                         {"csv", RowOutput::kCsv},
                                                         {"json", RowOutput::kJson},
                                                         {"arrow", RowOutput::kArrow},
                                                         {"arrow-stream", RowOutput::kArrowStream}}))
      ->option_text("table|csv|json|arrow|arrow-stream");
}

std::unique_ptr<RowSink> open_sink(RowOutput output, const std::vector<model::Column>& columns) {
  switch (output) {
    case RowOutput::kTable:
      return write_table(stdout, columns);
    case RowOutput::kCsv:
      return write_csv(stdout, columns);
    case RowOutput::kJson:
      return write_json(stdout, columns);
    case RowOutput::kArrow:
      return write_arrow(stdout, columns, format::arrow::IpcKind::kFile);
    case RowOutput::kArrowStream:
      return write_arrow(stdout, columns, format::arrow::IpcKind::kStream);
  }
  return nullptr;
}

}  // namespace strom::app

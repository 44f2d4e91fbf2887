// add_file_options() of load_file.h.
#include "cli/load/load_file.h"

namespace strom::app {

void add_file_options(CLI::App& command, FileArguments& arguments, const std::string& columns) {
  const auto option = [&](const char* name, auto& value, const std::string& help) {
    return command.add_option(name, value, help)->group("Input");
  };
  const auto flag = [&](const char* name, bool& value, const std::string& help) {
    return command.add_flag(name, value, help)->group("Input");
  };
  option("--format", arguments.format, "Input format. Default: inferred from the file.")
      ->transform(CLI::CheckedTransformer(
          std::vector<std::pair<std::string, FileFormat>>{{"csv", FileFormat::kCsv},
                                                          {"tsv", FileFormat::kTsv},
                                                          {"json", FileFormat::kJson},
                                                          {"parquet", FileFormat::kParquet},
                                                          {"arrow", FileFormat::kArrow}}))
      ->option_text("csv|tsv|json|parquet|arrow");
  ReadOptions& read = arguments.read;
  option("--delimiter", arguments.delimiter,
         "CSV field delimiter, or \\t. Default: the , ; tab or | of the header.");
  CLI::Option* no_header = flag("--no-header", read.no_header,
                                "The CSV file has no header row; its fields are " + columns + ", in order.");
  flag("--header", read.header, "The first CSV row is the header, even if it holds numbers or dates.")
      ->excludes(no_header);
  flag("--no-quotes", read.no_quotes, "Quotes in a CSV file are ordinary characters.");
  flag("--pad-rows", read.pad_rows, "Fill CSV rows that have too few fields with nulls.");
  option("--skip-lines", read.skip_lines, "Ignore this many lines at the start of a CSV file.")
      ->check(CLI::NonNegativeNumber);
  option("--encoding", arguments.encoding, "Text encoding, such as windows-1252. Default: UTF-8 or UTF-16.");
  option("--null", read.cells.nulls, "Text that means null, such as NA; may be repeated.")
      ->allow_extra_args(false);
  CLI::Option* comma = flag("--decimal-comma", read.cells.decimal_comma, "Numbers are written as 1.234,5.");
  flag("--thousands-comma", read.cells.thousands_comma, "Numbers are written as 1,234.5.")->excludes(comma);
  option("--date-format", read.cells.date_format, "Format of dates as for strptime, such as %d/%m/%Y.");
  option("--epoch", read.cells.epoch_unit,
         "Numbers in date and timestamp columns count this unit since 1970.")
      ->check(CLI::IsMember({"s", "ms", "us", "ns"}));
  flag("--skip-empty-rows", read.skip_empty_rows, "Skip CSV rows whose fields are all empty.");
  flag("--skip-bad-rows", read.skip_bad_rows, "Report and skip rows that do not fit the table.");
  option("--skip-rows", arguments.skip_rows, "Skip this many rows, to resume a load.")
      ->check(CLI::NonNegativeNumber);
  flag("--dry-run", arguments.dry_run, "Check the input and write nothing.");
}

}  // namespace strom::app

#include "cli/data/load_options.h"

#include "base/display_text.h"
#include "cli/choice.h"

namespace strom::app {

void add_path_arguments(CLI::App& command, std::vector<std::string>& paths) {
  command.add_option("FILE", paths,
                     "Input files, directories or quoted globs. Reads standard input if omitted or -.");
}

std::vector<std::string> paths_of_option(const CLI::App& command, const CLI::Option* option,
                                         const CLI::Option* positional) {
  std::vector<std::string> paths;
  size_t values = 0;
  size_t positionals = 0;
  for (const CLI::Option* parsed : command.parse_order()) {
    if (parsed == option && values < option->count()) paths.push_back(option->results()[values++]);
    if (parsed != positional || positionals == positional->count()) continue;
    const std::string& word = positional->results()[positionals++];
    if (values == 0)
      throw CLI::ExtrasError(
          fmt::format("unexpected argument '{}'; input files follow {}", excerpt(word), option->get_name()),
          CLI::ExitCodes::ExtrasError);
    paths.push_back(word);
  }
  return paths;
}

void add_evolve_option(CLI::App& command, load::FileArguments& arguments) {
  arguments.has_evolve_option = true;
  const auto evolve = [&arguments] {
    arguments.evolve = true;
    arguments.read.json_as_text = true;
  };
  command
      .add_flag_callback("--evolve", evolve,
                         "Add the input's new columns to the table, and change the types of columns that "
                         "cannot hold its values.")
      ->excludes("--no-header");
}

void add_file_options(CLI::App& command, load::FileArguments& arguments, const std::string& columns) {
  const auto option = [&](const char* name, auto& value, const std::string& help) {
    return command.add_option(name, value, help)->group("Input");
  };
  const auto flag = [&](const char* name, bool& value, const std::string& help) {
    return command.add_flag(name, value, help)->group("Input");
  };
  option("--format", arguments.format, "Input format. Default: inferred from the file.")
      ->transform(choice_of(
          std::vector<std::pair<std::string, load::FileFormat>>{{"csv", load::FileFormat::kCsv},
                                                                {"tsv", load::FileFormat::kTsv},
                                                                {"json", load::FileFormat::kJson},
                                                                {"parquet", load::FileFormat::kParquet},
                                                                {"arrow", load::FileFormat::kArrow}}))
      ->option_text("csv|tsv|json|parquet|arrow");
  load::ReadOptions& read = arguments.read;
  option("--delimiter", arguments.delimiter,
         "CSV field delimiter, or \\t. Default: the , ; tab or | of the header.");
  CLI::Option* no_header = flag("--no-header", read.no_header,
                                "The CSV file has no header row; its fields are " + columns + ", in order.");
  flag("--header", read.header, "The first CSV row is the header, even if it holds numbers or dates.")
      ->excludes(no_header);
  flag("--keep-header-rows", read.keep_header_rows, "CSV rows that repeat the header are data.");
  flag("--no-quotes", read.no_quotes, "Quotes in a CSV file are ordinary characters.");
  option("--escape", arguments.escape,
         "Character, such as \\, that makes a following quote, delimiter, line end or itself part of a CSV "
         "field.");
  flag("--pad-rows", read.pad_rows, "Fill CSV rows that have too few fields with nulls.");
  option("--skip-lines", read.skip_lines, "Ignore this many lines at the start of a CSV file.")
      ->check(CLI::Range(int64_t{0}, INT64_MAX).description("NONNEGATIVE"));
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
  option("--skip-rows", arguments.skip_rows, "Skip this many rows, counted over all files, to resume a load.")
      ->check(CLI::Range(int64_t{0}, INT64_MAX).description("NONNEGATIVE"));
  flag("--dry-run", arguments.dry_run, "Check the input and write nothing.");
}

}  // namespace strom::app

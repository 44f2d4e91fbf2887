// The grid columns that server options and table options share.
import type { Option } from "../api/types";
import type { GridColumn } from "./grid";

type Setting = Pick<Option, "key" | "value" | "default" | "description">;

export const OPTION_COLUMNS: GridColumn<Setting>[] = [
  {
    title: "Option",
    class: "wide",
    cell: ({ key, description }) => (
      <>
        <span class="mono name">{key}</span>
        <p class="muted text">{description}</p>
      </>
    ),
  },
  {
    title: "Value",
    class: "setting",
    cell: (option) => (
      <>
        {option.value ? <span class="mono text">{option.value}</span> : <i class="null">not set</i>}
        {option.default && option.default !== option.value && <p class="muted">{`Default: ${option.default}`}</p>}
      </>
    ),
  },
];

/** Applies the URL's `search` and `changed`. */
export function filterOptions<T extends Setting & { source: string }>(options: T[], query: URLSearchParams): T[] {
  const search = (query.get("search") ?? "").toLowerCase();
  return options
    .filter(({ source }) => query.get("changed") !== "true" || source !== "default")
    .filter(({ key, value, description }) => [key, value, description].some((text) => text?.toLowerCase().includes(search)));
}

// Controls that each edit one parameter of the URL. A change returns to the first page.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { setQuery } from "../lib/router";

const TYPING_PAUSE_MS = 200;

interface Props {
  query: URLSearchParams;
  name: string;
  label: string;
}

/** The properties of an input that applies its text when typing pauses. */
function useTypedParameter(query: URLSearchParams, name: string) {
  const value = query.get(name) ?? "";
  const [text, setText] = useState(value);
  const timer = useRef<number>();
  useLayoutEffect(() => {
    if (timer.current === undefined) setText(value);
  }, [value]);
  useLayoutEffect(() => () => clearTimeout(timer.current), []);
  const onInput = ({ currentTarget: { value: typed } }: { currentTarget: HTMLInputElement }) => {
    setText(typed);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      timer.current = undefined;
      setQuery({ [name]: typed, page: null }, true);
    }, TYPING_PAUSE_MS);
  };
  return { value: text, onInput };
}

/** The key `/` focuses the first one of a page. */
export function SearchFilter({ query, name, label }: Props) {
  return <input type="search" aria-label={label} aria-keyshortcuts="/" placeholder={label} {...useTypedParameter(query, name)} />;
}

export function NumberFilter({ query, name, label, max }: Props & { max?: number | undefined }) {
  return (
    <label class="field">
      <span>{label}</span>
      <input type="number" min={0} max={max} placeholder="All" {...useTypedParameter(query, name)} />
    </label>
  );
}

/** The first choice is the default and has the value "". */
export function SelectFilter({ query, name, label, choices }: Props & { choices: [value: string, text: string][] }) {
  const value = query.get(name) ?? "";
  const all = choices.some(([known]) => known === value) ? choices : [...choices, [value, value]];
  return (
    <label class="field">
      <span>{label}</span>
      <select value={value} onChange={(event) => setQuery({ [name]: event.currentTarget.value, page: null })}>
        {all.map(([choice, text]) => (
          <option key={choice} value={choice}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}

export function CheckFilter({ query, name, label, value }: Props & { value: string }) {
  return (
    <label class="field">
      <input
        type="checkbox"
        checked={query.get(name) === value}
        onChange={(event) => setQuery({ [name]: event.currentTarget.checked ? value : null, page: null })}
      />
      <span>{label}</span>
    </label>
  );
}

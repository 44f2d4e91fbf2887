// The input for one cell. It tells null from an empty string, and never holds a truncated value.
import { useId } from "preact/hooks";
import type { Cell, Column } from "../api/types";
import { isCut, isNestedType, isTextType } from "../lib/cells";
import { keepLineBreaks } from "../lib/row_edit";
import { Check, VERBATIM } from "../ui/form";

const MAX_LINES = 6;
const EXAMPLES: [type: RegExp, example: string][] = [
  [/^BOOLEAN/, "true or false"],
  [/^DATE/, "2030-03-17"],
  [/^TIMESTAMP/, "2030-03-17 13:45:00"],
  [/^TIME/, "13:45:00"],
  [/^(BYTES|BINARY)/, "hexadecimal"],
  [/^ARRAY/, "a JSON array"],
  [/^(MAP|ROW)/, "a JSON object"],
];

/** A value on one line looks like an input, where Enter would otherwise add a line break by accident. */
function submitOnEnter(event: KeyboardEvent & { currentTarget: HTMLTextAreaElement }) {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing || event.currentTarget.rows > 1) return;
  event.preventDefault();
  event.currentTarget.form?.requestSubmit();
}

interface Props {
  column: Column;
  /** The value when the form opened, and the user's value if it differs. */
  initial: Cell;
  edit: Cell | undefined;
  isKey: boolean;
  readOnly?: boolean;
  onChange: (edit: Cell | undefined) => void;
}

export function CellField({ column: { name, type, nullable }, initial, edit, isKey, readOnly, onChange }: Props) {
  const id = useId();
  const hidden = edit === undefined && isCut(initial);
  const cell = edit === undefined ? initial : edit;
  const text = hidden ? "" : (cell ?? "");
  const canBeEmpty = isTextType(type) || type === "BYTES";
  const set = (value: Cell) => onChange(value === initial || (value === "" && isCut(initial)) ? undefined : value);
  const example = EXAMPLES.find(([pattern]) => pattern.test(type))?.[1];
  const input = {
    ...VERBATIM,
    id,
    readOnly,
    class: edit === undefined ? "mono" : "mono edited",
    required: !canBeEmpty && !hidden && cell !== null,
    value: text.replace(/\r\n?/g, "\n"),
    placeholder: hidden ? "Too long to show. Kept unless you type." : example,
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) =>
      set(value === "" && nullable && !canBeEmpty && !isCut(initial) ? null : keepLineBreaks(text, value)),
  };
  const lines = Math.min(Math.max(input.value.split("\n").length, Math.ceil(text.length / 60)), MAX_LINES);
  return (
    <div class="cell-field">
      <div>
        <label for={id}>{name}</label>
        <p class="hint">{isKey ? `${type}, key` : type}</p>
      </div>
      {isTextType(type) || isNestedType(type) ? (
        <textarea {...input} rows={lines} title="Shift+Enter starts a new line" onKeyDown={submitOnEnter} />
      ) : (
        <input {...input} />
      )}
      {nullable && !readOnly && (
        <Check
          label="NULL"
          name={`${name} is null`}
          checked={cell === null}
          onChange={(on) => set(on ? null : (initial ?? ""))}
        />
      )}
    </div>
  );
}

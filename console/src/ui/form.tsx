// Labelled form controls.
import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";

interface Labelled {
  label: ComponentChildren;
  hint?: string | null;
  /** Puts the label beside the control, for a toolbar. */
  inline?: boolean;
}

function Field({ id, label, hint, inline, children }: Labelled & { id: string; children: ComponentChildren }) {
  return (
    <div class={inline ? "field" : "form-field"}>
      <label for={id}>{label}</label>
      {children}
      {hint && (
        <p id={`${id}-hint`} class="hint">
          {hint}
        </p>
      )}
    </div>
  );
}

interface TextProps extends Labelled {
  value: string;
  onChange: (value: string) => void;
  type?: "password";
  placeholder?: string;
  required?: boolean;
  pattern?: string;
  suggestions?: string[];
}

export function TextField({ label, hint, inline, onChange, suggestions, ...input }: TextProps) {
  const id = useId();
  return (
    <Field id={id} label={label} hint={hint} inline={inline}>
      <input
        id={id}
        {...input}
        {...VERBATIM}
        list={suggestions && `${id}-list`}
        aria-describedby={hint ? `${id}-hint` : undefined}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {suggestions && <Suggestions id={`${id}-list`} values={suggestions} />}
    </Field>
  );
}

export function TextArea({
  label,
  hint,
  onChange,
  ...input
}: Labelled & Pick<TextProps, "value" | "onChange"> & { rows: number }) {
  const id = useId();
  return (
    <Field id={id} label={label} hint={hint}>
      <textarea
        id={id}
        class="mono"
        {...input}
        {...VERBATIM}
        aria-describedby={hint ? `${id}-hint` : undefined}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    </Field>
  );
}

/** Stops the browser from correcting names and values. */
export const VERBATIM = { spellcheck: false, autocapitalize: "off", autocomplete: "off" } as const;

export function Suggestions({ id, values }: { id: string; values: string[] }) {
  return (
    <datalist id={id}>
      {values.map((value) => (
        <option key={value} value={value} />
      ))}
    </datalist>
  );
}

interface SelectProps<T> extends Labelled {
  value: T;
  choices: [value: T, text: string][];
  onChange: (value: T) => void;
}

export function Select<T extends string>({ value, choices, onChange, ...labelled }: SelectProps<T>) {
  const id = useId();
  return (
    <Field id={id} {...labelled}>
      <select id={id} value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
        {choices.map(([choice, text]) => (
          <option key={choice} value={choice}>
            {text}
          </option>
        ))}
      </select>
    </Field>
  );
}

interface CheckProps {
  label: string;
  /** For screen readers, where the same label occurs several times. */
  name?: string;
  checked: boolean;
  disabled?: boolean;
  onChange: (checked: boolean) => void;
}

export function Check({ label, name, onChange, ...input }: CheckProps) {
  return (
    <label class="field">
      <input type="checkbox" aria-label={name} {...input} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

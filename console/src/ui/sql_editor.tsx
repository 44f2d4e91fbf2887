// A plain text area, for native editing and accessibility, over a highlighted copy of its text.
import type { Ref } from "preact";
import { tokenize } from "../lib/sql_text";

interface Props {
  text: string;
  input: Ref<HTMLTextAreaElement>;
  onChange: (text: string) => void;
  onRun: () => void;
}

export function SqlEditor({ text, input, onChange, onRun }: Props) {
  const runOnShortcut = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    onRun();
  };
  return (
    <div class="editor">
      <pre aria-hidden="true">
        {tokenize(text).map((token, index) =>
          token.kind ? (
            <span key={index} class={`sql-${token.kind}`}>
              {token.text}
            </span>
          ) : (
            token.text
          ),
        )}
        {"\n"}
      </pre>
      <textarea
        ref={input}
        aria-label="SQL query"
        placeholder="SELECT count(*) FROM database.table"
        spellcheck={false}
        autocapitalize="off"
        value={text}
        onInput={(event) => onChange(event.currentTarget.value)}
        onKeyDown={runOnShortcut}
      />
    </div>
  );
}

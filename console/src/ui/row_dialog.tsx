// One whole row, with its position in the log and what can be done with it.
import type { ComponentChildren } from "preact";
import type { Cell, ResultColumn } from "../api/types";
import { indentJson, rowJson } from "../lib/cells";
import type { Update } from "../lib/changes";
import { CopyButton } from "./copy_button";
import { Dialog } from "./dialog";
import { Grid } from "./grid";
import { WholeValue } from "./value";

interface Props {
  columns: ResultColumn[];
  values: Cell[];
  update?: Update;
  facts?: ComponentChildren;
  actions?: ComponentChildren;
  onClose: () => void;
}

export function RowDialog({ columns, values, update, facts, actions, onClose }: Props) {
  const value = (type: string, index: number) =>
    update?.changed.includes(index) ? (
      <div class="versions">
        <del title="Before the update">
          <WholeValue cell={update.before[index]} type={type} />
        </del>
        <ins title="After the update">
          <WholeValue cell={update.after[index]} type={type} />
        </ins>
      </div>
    ) : (
      <WholeValue cell={values[index]} type={type} />
    );
  return (
    <Dialog wide title="Row" onClose={onClose}>
      <div class="body">
        {facts && <dl class="facts inline padded">{facts}</dl>}
        <Grid
          label="Values"
          rows={columns.map((column, index) => ({ ...column, index, cell: values[index] ?? null }))}
          columns={[
            {
              title: "Column",
              class: "label",
              cell: ({ name, type }) => (
                <>
                  {name}
                  <small title={type}>{type}</small>
                </>
              ),
            },
            { title: "Value", class: "mono text wide", cell: ({ type, index }) => value(type, index) },
            {
              title: "",
              class: "controls",
              cell: ({ name, cell }) => cell && <CopyButton quiet label={`Copy ${name}`} text={cell} />,
            },
          ]}
        />
      </div>
      <footer class="row">
        <CopyButton label="Copy as JSON" text={indentJson(rowJson(columns, values))} />
        {actions}
      </footer>
    </Dialog>
  );
}

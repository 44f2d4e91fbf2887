// The findings of `strom doctor`, on the overview.
import { apiUrl } from "../api/client";
import type { Doctor, Finding } from "../api/types";
import { useApi } from "../api/use_api";
import { plural, sentenceCase } from "../lib/format";
import { Badge, Card } from "../ui/basics";
import { Icon } from "../ui/icon";

/** The checks query every server. */
const REFRESH_MS = 60_000;
const TONES = { error: "bad", warning: "warn", note: "neutral" } as const;

/** Findings quote commands in backticks. */
const withCode = (text: string) =>
  text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? <code key={index}>{part}</code> : part));

function FindingList({ findings }: { findings: Finding[] }) {
  return (
    <ul class="findings">
      {findings.map(({ level, check, message, remedy }, index) => (
        <li key={index}>
          <Badge tone={TONES[level]}>{sentenceCase(level)}</Badge>
          <div>
            <p class="text">{withCode(message)}</p>
            <p class="muted text">{remedy && withCode(remedy)}</p>
          </div>
          <code class="muted">{check}</code>
        </li>
      ))}
    </ul>
  );
}

export function Findings() {
  const { data, error, loading, reload } = useApi<Doctor>(apiUrl(["doctor"]), REFRESH_MS);
  const problems = data?.findings.filter(({ level }) => level !== "note") ?? [];
  const notes = data?.findings.filter(({ level }) => level === "note") ?? [];
  const aside = (
    <button type="button" aria-disabled={loading} onClick={() => loading || reload()}>
      <Icon name="refresh" />
      Check again
    </button>
  );
  return (
    <Card title="Doctor's findings" aside={aside}>
      {error && <p class="padded text">{`Failed to run the checks: ${error.message}`}</p>}
      {!error && problems.length === 0 && <p class="padded muted">{data ? "No errors or warnings." : "Checking…"}</p>}
      <FindingList findings={problems} />
      {notes.length > 0 && (
        <details class="notes">
          <summary>{plural(notes.length, "note")}</summary>
          <FindingList findings={notes} />
        </details>
      )}
    </Card>
  );
}

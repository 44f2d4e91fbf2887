// Reports a finished action. A report with warnings stays until it is dismissed.
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { Notice, Sentences } from "./basics";
import { Icon } from "./icon";

const VISIBLE_MS = 6000;

export interface Report {
  title: string;
  warnings?: string[];
}

let show: ((report: Report) => void) | undefined;

export const announce = (report: Report) => show?.(report);

export function Toast() {
  const [report, setReport] = useState<Report>();
  const warnings = report?.warnings ?? [];
  useLayoutEffect(() => {
    show = setReport;
  }, []);
  useEffect(() => {
    if (!report || report.warnings?.length) return undefined;
    const timer = setTimeout(() => setReport((shown) => (shown === report ? undefined : shown)), VISIBLE_MS);
    return () => clearTimeout(timer);
  }, [report]);
  return (
    <section class="toast" aria-label="Last action" aria-live="polite">
      {report && (
        <>
          <Notice tone={warnings.length > 0 ? "warn" : "good"} title={report.title}>
            <Sentences items={warnings} />
          </Notice>
          <button type="button" class="quiet" aria-label="Dismiss" onClick={() => setReport(undefined)}>
            <Icon name="close" />
          </button>
        </>
      )}
    </section>
  );
}

// Small presentational components.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { Icon } from "./icon";

export type Tone = "good" | "warn" | "bad" | "info" | "neutral";

interface Parent {
  children?: ComponentChildren;
}

export function PageHeader({ title, subtitle, children }: Parent & { title: string; subtitle?: ComponentChildren }) {
  useEffect(() => {
    document.title = `${title} · Strom`;
  }, [title]);
  return (
    <header class="page-header">
      <div class="row">
        <h1>{title}</h1>
        {children}
      </div>
      {subtitle && <p class="muted text">{subtitle}</p>}
    </header>
  );
}

export function Card({ title, aside, children }: Parent & { title?: string; aside?: ComponentChildren }) {
  return (
    <section class="card" aria-label={title}>
      {title && (
        <header>
          <h2>{title}</h2>
          {aside}
        </header>
      )}
      {children}
    </section>
  );
}

export function Badge({ tone = "neutral", children }: Parent & { tone?: Tone }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Stat({ label, value, detail, tone }: { label: string; value: string; detail?: string; tone?: Tone | false }) {
  return (
    <div class="stat">
      <dt>{label}</dt>
      <dd class={`value ${tone || ""}`}>{value}</dd>
      {detail && <dd class="muted">{detail}</dd>}
    </div>
  );
}

export function Fact({ label, children }: Parent & { label: string }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** A bar beside the number that it illustrates. */
export function Meter({ value, max, tone = "info" }: { value: number; max: number; tone?: Tone }) {
  return <progress class={`meter ${tone}`} value={value} max={max || 1} aria-hidden="true" />;
}

export function Empty({ title, command, children }: Parent & { title: string; command?: string }) {
  return (
    <div class="empty">
      <h3>{title}</h3>
      {children && <p class="muted text">{children}</p>}
      {command && (
        <code>
          {command.split(/(--\S+)/).map((part, index) => (
            <span key={index} class={index % 2 ? "flag" : undefined}>
              {part}
            </span>
          ))}
        </code>
      )}
    </div>
  );
}

export function Notice({ tone, title, children }: Parent & { tone: "good" | "warn" | "bad"; title: string }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      <Icon name={tone} />
      <div>
        <strong>{title}</strong>
        {children}
      </div>
    </div>
  );
}

export function Sentences({ items }: { items: string[] }) {
  if (items.length === 0) return null;
  return (
    <ul class="sentences">
      {items.map((item) => (
        <li key={item}>{item}</li>
      ))}
    </ul>
  );
}

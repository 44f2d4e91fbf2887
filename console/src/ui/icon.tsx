// Line icons on a 16-pixel grid. They are decorative: text beside them carries the meaning.
const PATHS = {
  overview: "M1.5 8h3l2-5 3 10 2-5h3",
  table: "M2 3h12v10H2zM2 6.5h12M6.5 6.5V13",
  sql: "M3 4.5 6.5 8 3 11.5M8.5 12H13",
  ingest: "M8 2v8M5 7l3 3 3-3M2.5 10v3.5h11V10",
  groups: "M2 4h12M2 8h12M2 12h12M10.5 2.5v3M6 6.5v3M12 10.5v3",
  schemas:
    "M6 2.5H5A1.5 1.5 0 0 0 3.5 4v2.5L2 8l1.5 1.5V12A1.5 1.5 0 0 0 5 13.5h1M10 2.5h1A1.5 1.5 0 0 1 12.5 4v2.5L14 8l-1.5 1.5V12a1.5 1.5 0 0 1-1.5 1.5h-1",
  rebalance: "M2.5 5h11M11 2.5 13.5 5 11 7.5M13.5 11h-11M5 8.5 2.5 11 5 13.5",
  config: "M2 4.5h7m3 0h2M2 11.5h2m3 0h7M9 3h3v3H9zM4 10h3v3H4z",
  user: "M8 2.5a2.7 2.7 0 1 0 0 5.4 2.7 2.7 0 0 0 0-5.4M2.8 13.8a5.3 4.2 0 0 1 10.4 0",
  light:
    "M8 5.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7",
  dark: "M13.5 9.5A5.7 5.7 0 0 1 6.5 2.5a5.8 5.8 0 1 0 7 7",
  good: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M5.2 8.2l2 2 3.6-4",
  warn: "M8 2 1.5 13.5h13zM8 6.5v3M8 11.5v.1",
  bad: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M8 4.8v4M8 11v.1",
  disk: "M2 9h12v4H2zM2 9l2-6h8l2 6M11.5 11h.1",
  cloud: "M4.5 12.5a3 3 0 0 1-.4-6 4 4 0 0 1 7.8.5 2.8 2.8 0 0 1-.4 5.5z",
  lake: "M8 2 1.5 5.2 8 8.4l6.5-3.2zM1.5 8.2 8 11.4l6.5-3.2M1.5 11.2 8 14.4l6.5-3.2",
  play: "M4.5 3v10l8-5z",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  refresh: "M13.3 9A5.4 5.4 0 1 1 12 4.3l1.5 1.5M13.5 2.5v3.3h-3.3",
  download: "M8 2.5v8M5 7.5l3 3 3-3M3 13.5h10",
  upload: "M8 10.5v-8M5 5.5l3-3 3 3M3 13.5h10",
  add: "M8 3v10M3 8h10",
  edit: "M2.5 13.5l.7-3.2L11 2.5 13.5 5l-7.8 7.8zM9.5 4 12 6.5",
  remove: "M2.5 4.5h11M6 4.5v-2h4v2M4 4.5l.6 9h6.8l.6-9",
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  close: "M4 4l8 8M12 4l-8 8",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  lock: "M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2",
  costs: "M3.5 2h9v12l-2.25-1.5L8 14l-2.25-1.5L3.5 14zM6 5.5h4M6 8.5h4",
  clients: "M2 3h12v8H2zM5.5 13.5h5M8 11v2.5",
  history: "M8 1.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13M8 4.5V8l2.5 1.5",
  collapse: "M4 6l4 4 4-4",
  expand: "M6 4l4 4-4 4",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

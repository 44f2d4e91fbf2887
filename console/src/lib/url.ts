// Paths and query strings, for the API and for the console's own hash URLs.

export type Query = Record<string, string | number | string[] | null | undefined>;

export interface Route {
  path: string[];
  query: URLSearchParams;
}

/** Sets the parameters on top of `base`. An empty value removes its parameter, unless it is an element of a list. */
export function formatUrl(path: string[], query: Query = {}, base?: URLSearchParams): string {
  const parameters = new URLSearchParams(base);
  for (const [name, value] of Object.entries(query)) {
    parameters.delete(name);
    if (Array.isArray(value)) for (const element of value) parameters.append(name, element);
    else if (value !== null && value !== undefined && value !== "") parameters.set(name, String(value));
  }
  const text = parameters.toString().replaceAll("+", "%20");
  return `/${path.map(encodeURIComponent).join("/")}${text && `?${text}`}`;
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // a stray percent sign
  }
}

export function parseHash(hash: string): Route {
  const [path = "", ...query] = hash.replace(/^#/, "").split("?");
  return { path: path.split("/").filter(Boolean).map(decodeSegment), query: new URLSearchParams(query.join("?")) };
}

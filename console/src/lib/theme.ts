// The color theme: the system's, until the user chooses one.
import { useLayoutEffect, useState } from "preact/hooks";

export type Theme = "light" | "dark";

const STORAGE_KEY = "strom.theme";
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

function preferredTheme(): Theme {
  try {
    const stored = localStorage.getItem(STORAGE_KEY);
    if (stored === "light" || stored === "dark") return stored;
  } catch {
    // The browser blocks storage.
  }
  return systemIsDark.matches ? "dark" : "light";
}

/** Takes effect at once, because charts read their colors from the style sheet when they render. */
function apply(theme: Theme): Theme {
  document.documentElement.dataset.theme = theme;
  return theme;
}

export function useTheme(): [Theme, (theme: Theme) => void] {
  const [theme, setTheme] = useState(() => apply(preferredTheme()));
  useLayoutEffect(() => {
    const update = () => setTheme(apply(preferredTheme()));
    systemIsDark.addEventListener("change", update);
    return () => systemIsDark.removeEventListener("change", update);
  }, []);
  const choose = (chosen: Theme) => {
    setTheme(apply(chosen));
    try {
      localStorage.setItem(STORAGE_KEY, chosen);
    } catch {
      // The choice then lasts until the page reloads.
    }
  };
  return [theme, choose];
}

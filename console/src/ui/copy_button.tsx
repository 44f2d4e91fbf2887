// Copies text to the clipboard.
import { useEffect, useState } from "preact/hooks";
import { Icon } from "./icon";

const FEEDBACK_MS = 1500;

async function copy(text: string): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  // Browsers offer the clipboard API only over HTTPS and on localhost.
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", fill);
  if (!copied) throw new Error("the browser refused to copy");
}

/** `quiet` shows only the icon. */
export function CopyButton({ label, text, quiet }: { label: string; text: string; quiet?: boolean }) {
  const [outcome, setOutcome] = useState<"good" | "bad">();
  useEffect(() => {
    const timer = outcome && setTimeout(() => setOutcome(undefined), FEEDBACK_MS);
    return () => clearTimeout(timer);
  }, [outcome]);
  const click = () =>
    copy(text).then(
      () => setOutcome("good"),
      () => setOutcome("bad"),
    );
  return (
    <button type="button" class={quiet ? "quiet" : undefined} aria-label={label} title={label} onClick={click}>
      <Icon name={outcome ?? "copy"} />
      {!quiet && (outcome ? { good: "Copied", bad: "Failed to copy" }[outcome] : label)}
    </button>
  );
}

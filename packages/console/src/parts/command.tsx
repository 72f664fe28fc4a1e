/** A command for a shell, with a button that copies it. */
import { useRef, useState } from "preact/hooks";

export function Command({ text }: { readonly text: string }) {
  const code = useRef<HTMLElement>(null);
  const [outcome, setOutcome] = useState<{ readonly text: string; readonly words: string }>();
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setOutcome({ text, words: "Copied" });
    } catch {
      // Pages without TLS have no clipboard.
      getSelection()?.selectAllChildren(code.current as HTMLElement);
      setOutcome({ text, words: "Press Ctrl C" });
    }
  };
  return (
    <div class="command">
      <code ref={code}>{text}</code>
      <button type="button" class="btn small" onClick={() => void copy()}>
        {outcome?.text === text ? outcome.words : "Copy"}
      </button>
    </div>
  );
}

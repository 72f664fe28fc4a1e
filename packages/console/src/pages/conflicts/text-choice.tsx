/** Texts side by side with only the differing words marked, and an editor for the result that starts from any of them. */
import { Comparer, withPlainLineEnds, type TextPart } from "@kvorum/core/checks";
import { diffWordsWithSpace } from "diff";
import { useMemo, useState } from "preact/hooks";
import type { ChoiceProps } from "./types.js";
import { SaveBar } from "./save-bar.js";
import { letter } from "./types.js";
import { VersionHead } from "./version-head.js";

export function TextChoice({ shown, isSaving, decide }: ChoiceProps) {
  const { siblings } = shown;
  const texts = useMemo(() => siblings.map(({ value }) => withPlainLineEnds(value)), [shown]);
  // The first is compared with the second, all others with the first. The elements are kept, so that typing does not draw them again.
  const marked = useMemo(() => {
    const comparer = new Comparer(diffWordsWithSpace);
    return texts.map((each, at) => <Words key={at} parts={comparer.parts(each, texts[at === 0 ? 1 : 0] ?? "")} />);
  }, [texts]);
  const isOneText = useMemo(
    () => new Set(texts).size === 1 && new Set(siblings.map(({ value }) => value)).size > 1,
    [texts],
  );
  const [from, setFrom] = useState(0);
  const [text, setText] = useState(texts[0] ?? "");
  const [isTouched, setTouched] = useState(false);
  const start = (at: number): void => {
    setFrom(at);
    setText(texts[at] ?? "");
    setTouched(true);
  };
  const save = (): void => void decide(text === texts[from] ? { kind: "take", from } : { kind: "edit", from, text });
  return (
    <>
      {isOneText && <p class="note">The versions differ only in their line ends or a byte order mark.</p>}
      <div class="texts">
        {siblings.map((version, at) => (
          <section key={version.dot} aria-label={`Version ${letter(at)}`}>
            <VersionHead version={version} at={at} takeAll={() => start(at)} />
            {marked[at]}
          </section>
        ))}
      </div>
      <label class="editor">
        <span>
          <strong>Result</strong>{" "}
          <small>
            {isTouched ? "Change it as you like." : "Starts as version A: take another one, or write here."}
          </small>
        </span>
        <textarea
          rows={Math.min(24, text.split("\n").length + 2)}
          value={text}
          onInput={(event) => {
            setText(event.currentTarget.value);
            setTouched(true);
          }}
        />
      </label>
      <SaveBar
        shown={shown}
        missing={isTouched ? undefined : "Take a version or write one"}
        isSaving={isSaving}
        save={save}
      />
    </>
  );
}

function Words({ parts }: { readonly parts: readonly TextPart[] }) {
  return (
    <p class="words">
      {parts.map(
        ({ text, differs }, at) =>
          text !== "" && (differs ? <mark key={at}>{text}</mark> : <span key={at}>{text}</span>),
      )}
    </p>
  );
}

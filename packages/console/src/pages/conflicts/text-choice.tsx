/** Texts side by side with only the differing words marked, and an editor for the result that starts from any of them. */
import { withPlainLineEnds } from "@kvorum/core/checks";
import { diffWordsWithSpace } from "diff";
import { useMemo, useState } from "preact/hooks";
import type { ChoiceProps } from "./conflict-detail.js";
import { SaveBar } from "./save-bar.js";
import { letter } from "./types.js";
import { VersionHead } from "./version-head.js";

/** Texts that are longer, or differ in more words, are shown without marks: comparing them would take too long. */
const DIFF_CHARS_MAX = 50_000;
const DIFFERENCES_MAX = 1_000;

export function TextChoice({ shown, isSaving, decide }: ChoiceProps) {
  const { siblings } = shown;
  const texts = useMemo(() => siblings.map(({ value }) => withPlainLineEnds(value)), [shown]);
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
      <div class="texts">
        {siblings.map((version, at) => (
          <section key={version.dot} aria-label={`Version ${letter(at)}`}>
            <VersionHead version={version} at={at} takeAll={() => start(at)} />
            {/* The first is compared with the second, all others with the first. */}
            <Words of={version.value} beside={siblings[at === 0 ? 1 : 0]?.value ?? ""} />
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

function Words({ of, beside }: { readonly of: string; readonly beside: string }) {
  const parts = useMemo(() => {
    const isShort = of.length + beside.length <= DIFF_CHARS_MAX;
    const changes = isShort ? diffWordsWithSpace(beside, of, { maxEditLength: DIFFERENCES_MAX }) : undefined;
    return changes?.filter(({ removed }) => !removed) ?? [{ value: of, added: false }];
  }, [of, beside]);
  return (
    <p class="words">
      {parts.map(({ value, added }, at) => (added ? <mark key={at}>{value}</mark> : <span key={at}>{value}</span>))}
    </p>
  );
}

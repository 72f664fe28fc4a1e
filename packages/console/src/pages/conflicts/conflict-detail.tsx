/** One conflict: how it happened, the versions side by side, and the result that the person composes from them. */
import type { Choice } from "@kvorum/core/checks";
import { useState } from "preact/hooks";
import { Icon } from "../../parts/icon.js";
import { Empty, sentence, Trouble } from "../../parts/states.js";
import { Ago, clockTime } from "../../parts/time.js";
import { save, setNote } from "./actions.js";
import { Assign } from "./assign.js";
import { ClockDiagram } from "./clock-diagram.js";
import { JsonChoice } from "./json-choice.js";
import { TextChoice } from "./text-choice.js";
import { letter, type Conflict, type ChoiceProps } from "./types.js";
import { WholeChoice } from "./whole-choice.js";

const DAY_MS = 86_400_000;

interface Props {
  /** As the node has it now. */
  readonly newest: Conflict;
  /** `now`: the key after the change, if that is known. */
  readonly changed: (now?: Conflict) => void;
}

export function ConflictDetail({ newest, changed }: Props) {
  // Keeps the versions that were shown first, with the person's choices, until the person asks for the newer ones.
  const [shown, setShown] = useState(newest);
  const [error, setError] = useState<Error>();
  const [isSaving, setSaving] = useState(false);
  const [isAssigning, setAssigning] = useState(false);
  const isOver = newest.siblings.length < 2;
  // After a decision or an undo, there are no choices to keep.
  if (newest.context !== shown.context && (isOver || shown.siblings.length < 2)) setShown(newest);
  const hasNews = newest.context !== shown.context && !isOver;

  const decide = async (choice: Choice): Promise<void> => {
    setSaving(true);
    setError(undefined);
    try {
      const newer = await save(shown, choice, changed);
      if (newer > 0)
        setError(
          new Error(`Saved. ${newer === 1 ? "One version" : `${newer} versions`} arrived meanwhile and stay beside it`),
        );
    } catch (failure) {
      setError(failure as Error);
    } finally {
      setSaving(false);
    }
  };
  const postpone = (): void => {
    const done = `Postponed ${shown.bucket}/${shown.key} until tomorrow.`;
    void setNote(newest, { postponed: Date.now() + DAY_MS, assigned: newest.assigned }, done, changed).catch(setError);
  };
  const choice = { shown, isSaving, decide };
  return (
    <article class="conflict">
      <header class="head">
        <h1 class="mono">
          <span class="dim">{shown.bucket}/</span>
          {shown.key}
        </h1>
        {!isOver && (
          <div class="acts">
            <button type="button" class="btn" onClick={postpone}>
              Postpone
            </button>
            <button type="button" class="btn" onClick={() => setAssigning(true)}>
              Assign…
            </button>
          </div>
        )}
      </header>
      {isAssigning && <Assign conflict={newest} close={() => setAssigning(false)} changed={changed} />}
      {newest.assigned !== null && (
        <p class="note">
          For {newest.assigned.to}: {newest.assigned.note || "no note"}
        </p>
      )}
      {error !== undefined && <Trouble error={error} />}
      {isOver ? <Settled now={newest} /> : <Versions {...choice} key={shown.context} />}
      {hasNews && (
        <p class="news" role="status">
          <Icon shape="open" />
          <span>
            <strong>The versions changed while you were reading.</strong> What you save replaces only what is shown
            here.
          </span>
          <button type="button" class="link" onClick={() => setShown(newest)}>
            Show the new ones
          </button>
        </p>
      )}
      <History of={newest} />
    </article>
  );
}

function Versions(props: ChoiceProps) {
  const { reason, siblings } = props.shown;
  return (
    <>
      <section class="why">
        <div>
          <p>
            <strong>{sentence(reason.summary)}</strong> {reason.detail}
          </p>
          <details>
            <summary>Dots and clocks</summary>
            <dl class="clocks">
              {siblings.map(({ dot, clock }, at) => (
                <div key={dot}>
                  <dt>{letter(at)}</dt>
                  <dd class="mono">
                    {dot} after {JSON.stringify(clock)}
                  </dd>
                </div>
              ))}
            </dl>
          </details>
        </div>
        <ClockDiagram of={props.shown} />
      </section>
      <Chooser {...props} />
    </>
  );
}

function Chooser(props: ChoiceProps) {
  const { kind, siblings } = props.shown;
  const isPlain = siblings.every(({ deleted, encoding }) => !deleted && encoding === "utf8");
  if (isPlain && kind === "json") return <JsonChoice {...props} />;
  if (isPlain && kind === "text") return <TextChoice {...props} />;
  return <WholeChoice {...props} />;
}

function Settled({ now: { siblings } }: { readonly now: Conflict }) {
  const [only] = siblings;
  if (only === undefined) return <Empty title="This key has no value" />;
  return (
    <Empty title="The key has one version">
      Saved by {only.origin.writer ?? "an unnamed user or program"} at {clockTime(only.timestamp)}.
    </Empty>
  );
}

function History({ of: { history } }: { readonly of: Conflict }) {
  if (history.length === 0) return null;
  return (
    <section aria-labelledby="history">
      <h2 id="history">Decided before on this key</h2>
      <ul class="lines">
        {history.map(({ id, at, by, how, undone }) => (
          <li key={id}>
            <Ago at={at} suffix=" ago" />
            <span>{by ?? "an unnamed user"}</span>
            <span class="dim">
              {how || "wrote a new value"}
              {undone !== null && `, undone by ${undone.by ?? "an unnamed user"}`}
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}

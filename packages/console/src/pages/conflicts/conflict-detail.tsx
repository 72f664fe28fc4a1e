/** One conflict: how it happened, what each writer changed, and the result that the person saves. */
import { type Choice, isQuestion, letterOf, rowsOf } from "@kvorum/core/checks";
import { useMemo, useState } from "preact/hooks";
import { useKeys } from "../../app/keys.js";
import { linkTo } from "../../app/router.js";
import { get, hasCode } from "../../data/api.js";
import { conflictPath } from "../../data/decisions.js";
import { idOf, titleOf } from "../../data/names.js";
import { Icon } from "../../parts/icon.js";
import { KeyTitle } from "../../parts/key-name.js";
import { Empty, Trouble } from "../../parts/states.js";
import { count } from "../../parts/text.js";
import { clockTime } from "../../parts/time.js";
import { save, setNote } from "./actions.js";
import { Assign } from "./assign.js";
import { ClockDiagram } from "./clock-diagram.js";
import { conflictDrafts, drafts, setDraft } from "./drafts.js";
import { typedIn, type Draft } from "./draft.js";
import { KeyHistory } from "./history.js";
import { MergeChoice } from "./merge-choice.js";
import { OtherDrafts } from "./other-drafts.js";
import type { ChoiceProps, Conflict } from "./types.js";
import { WholeChoice } from "./whole-choice.js";

const DAY_MS = 86_400_000;

interface Props {
  /** As the node has it now. */
  readonly newest: Conflict;
  /** `fresh`: the conflict, if it has just been loaded. */
  readonly changed: (fresh?: Conflict) => void;
  /** Called when the conflict is decided or postponed. */
  readonly done: () => void;
}

export function ConflictDetail({ newest, changed, done }: Props) {
  // Keeps the versions that were shown first, until the person asks for the newer ones.
  const [shown, setShown] = useState(newest);
  const [error, setError] = useState<Error>();
  const [isSaving, setSaving] = useState(false);
  const [isAssigning, setAssigning] = useState(false);
  /** The last save of this person, if it has left versions that arrived meanwhile. */
  const [partly, setPartly] = useState<{ readonly replaced: Conflict; readonly newer: number }>();
  const id = idOf(newest);
  const isOver = newest.siblings.length < 2 && !isSaving;
  const isSame = editionOf(newest) === editionOf(shown);
  const isOutdated = !isSame && !isSaving;
  const isReplaced = partly?.replaced === shown;
  if (isOutdated && (isOver || shown.siblings.length < 2 || isReplaced)) setShown(newest);
  // The same versions ask other questions when the rules have changed.
  if (isSame && newest.merge?.questions !== shown.merge?.questions) setShown(newest);
  const isStillAsked = useMemo(() => asksTheSame(shown, newest), [shown, newest]);
  const show = (fresh: Conflict): void => {
    changed(fresh);
    setShown(fresh);
  };
  const ruled = async (): Promise<void> => {
    const fresh = await get<Conflict>(conflictPath(shown));
    if (fresh.merge?.questions === 0 && !drafts.peek().has(id)) return done();
    show(fresh);
  };

  const decide = async (choice: Choice, how?: string): Promise<void> => {
    const saved = drafts.peek().get(id) ?? {};
    setSaving(true);
    setError(undefined);
    try {
      const newer = await save(shown, choice, how);
      // What was typed while the save was on its way is not in the result, so it stays on the screen.
      const isTypedSince = typedIn(drafts.peek().get(id) ?? saved).join() !== typedIn(saved).join();
      if (!isTypedSince) setDraft(id, {});
      if (newer === 0 && !isTypedSince) return done();
      if (newer > 0) setPartly({ replaced: shown, newer });
      changed();
    } catch (failure) {
      setError(failure as Error);
      // The next save needs the context of a new read.
      if (hasCode(failure, "context-used") || hasCode(failure, "not-found"))
        await get<Conflict>(conflictPath(shown)).then(show, setError);
    } finally {
      setSaving(false);
    }
  };
  const postpone = (): void => {
    const note = { postponed: Date.now() + DAY_MS, assigned: newest.assigned };
    void setNote(newest, note, `Postponed ${titleOf(newest)} until tomorrow.`).then(done, setError);
  };
  useKeys(isOver ? [] : [{ keys: "p", label: "postpone", run: postpone }]);
  const notes = (
    <>
      {error !== undefined && <Trouble error={error} />}
      {isOutdated && !isReplaced && !isStillAsked && (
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
    </>
  );
  const draft = drafts.value.get(id) ?? {};
  const choice = {
    shown,
    decide,
    ruled,
    notes,
    draft,
    setDraft: (now: Draft) => setDraft(id, now),
    isSaving: isSaving || isReplaced,
  };
  return (
    <article class="conflict">
      <header class="head">
        <KeyTitle of={shown} />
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
      {partly !== undefined && !isOver && (
        <p class="news" role="status">
          <Icon shape="open" />
          <span>
            <strong>Saved, but {count(partly.newer, "version")} arrived meanwhile.</strong> Your result is now one of
            the concurrent versions.
          </span>
        </p>
      )}
      {isOver ? <Settled {...choice} shown={newest} /> : <Versions {...choice} key={editionOf(shown)} />}
      {!isSaving && <OtherDrafts store={conflictDrafts} id={id} />}
      <KeyHistory of={newest.history} />
    </article>
  );
}

/**
 * Tells whether two reads show the same versions. Their contexts can't, because each read has its own. Versions that an
 * undo has restored are shown with their first dots, so the last undo counts too.
 */
function editionOf({ siblings, history }: Conflict): string {
  return `${siblings.map(({ dot }) => dot).join()} ${history.find(({ undone }) => undone !== null)?.id}`;
}

/** Then programs have only written other fields of a document. A decision merges with that, so it is no news. */
function asksTheSame(shown: Conflict, newest: Conflict): boolean {
  const questionsOf = ({ merge }: Conflict): string => {
    const parts = merge
      ? rowsOf(merge.root)
          .map(({ part }) => part)
          .filter(isQuestion)
      : [];
    const candidates = parts.flatMap(({ id, values, setAt }) =>
      values.flatMap((value, at) => (setAt?.[at] === null ? [] : `${id} ${value}`)),
    );
    return [...new Set(candidates)].sort().join("\n");
  };
  return (
    newest.carried && shown.state !== undefined && shown.merge !== null && questionsOf(shown) === questionsOf(newest)
  );
}

function Versions(props: ChoiceProps) {
  const { reason, siblings, merge } = props.shown;
  return (
    <>
      <section class="why">
        <div>
          <p>
            <strong>{reason.summary}</strong> {reason.detail}
          </p>
          <details>
            <summary>Vector clocks</summary>
            <dl class="clocks">
              {siblings.map(({ dot, clock }, at) => (
                <div key={dot}>
                  <dt>{letterOf(at)}</dt>
                  <dd class="mono">
                    {dot} after {JSON.stringify(clock)}
                  </dd>
                </div>
              ))}
            </dl>
          </details>
        </div>
        {!props.shown.carried && <ClockDiagram of={props.shown} />}
      </section>
      {merge ? <MergeChoice {...props} view={merge} /> : <WholeChoice {...props} />}
    </>
  );
}

/** The key has no conflict any more. A text that the person had begun is not dropped for that. */
function Settled({ shown: { siblings, ...name }, notes, draft, setDraft: set }: ChoiceProps) {
  const [only] = siblings;
  const typed = typedIn(draft);
  return (
    <>
      {only === undefined ? (
        <Empty title="This key has no value" />
      ) : (
        <Empty title="The key has one version">
          Saved by {only.origin.writer ?? "an unnamed user or application"} at {clockTime(only.timestamp)}.{" "}
          <a href={linkTo("data", name)}>Open it</a>
        </Empty>
      )}
      {notes}
      {typed.length > 0 && (
        <div class="result-editor">
          <p>
            <label for="draft">Your draft</label>
            <small>The conflict is resolved. Compare this with the key's value before you discard it.</small>
            <button type="button" class="link" onClick={() => set({})}>
              Discard it
            </button>
          </p>
          <textarea id="draft" readOnly rows={10} value={typed.join("\n")} />
        </div>
      )}
    </>
  );
}

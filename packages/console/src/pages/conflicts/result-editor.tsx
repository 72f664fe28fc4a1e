/** The whole result as a text. It follows the picks until the person writes in it. */
import { assembled, isQuestion, laidOut, type MergeView, type Part, type Picks } from "@kvorum/core/checks";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { Icon } from "../../parts/icon.js";
import { names } from "../../parts/text.js";
import { based, jsonProblem, unseenBy, type Draft } from "./draft.js";
import { candidatesOf, ordersOf } from "./parts.js";
import { letter, type ChoiceProps, type Version } from "./types.js";

/** What stands around the candidates of a question in the text, much as in Git. */
const [OPENS, DIVIDES, CLOSES] = ["<<<<<<< to decide:", "======= or", ">>>>>>> to decide"];
const LINES_MAX = 20;

interface Props extends ChoiceProps {
  readonly view: MergeView;
  readonly parts: readonly Part[];
  readonly picks: Picks;
  readonly takesFocus: boolean;
}

export function ResultEditor({ shown: { siblings }, draft, setDraft, view, parts, picks, takesFocus }: Props) {
  const { text: own } = draft;
  const merged = useMemo(() => resultText(view, parts, picks), [view, picks]);
  const text = own?.value ?? merged;
  const unseen = own === undefined ? [] : unseenBy(own, siblings);
  const write = (value: string): void => setDraft({ ...draft, text: based(value, siblings) });
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => void (takesFocus && field.current?.focus()), [takesFocus]);
  return (
    <div class={`result-editor of-${view.kind}`}>
      <p>
        <label for="result">Result</label>
        <small>
          {own === undefined
            ? "It follows what you pick above, until you write here."
            : "Your own text, which is kept as a draft in this browser."}
        </small>
        {own !== undefined && (
          <button type="button" class="link" onClick={() => setDraft({ ...draft, text: undefined })}>
            Discard it and pick again
          </button>
        )}
      </p>
      <textarea
        id="result"
        ref={field}
        rows={Math.min(LINES_MAX, text.split("\n", LINES_MAX).length + 1)}
        spellcheck={false}
        value={text}
        onInput={({ currentTarget: { value } }) =>
          own === undefined ? write(value) : setDraft({ ...draft, text: { ...own, value } })
        }
      />
      {unseen.length > 0 && (
        <p class="news" role="status">
          <Icon shape="open" />
          <span>
            <strong>You began this text before {names(unseen.map(letter))} arrived.</strong> Add what it lacks.
          </span>
          <button type="button" class="link" onClick={() => write(text)}>
            It has all that I want
          </button>
        </p>
      )}
    </div>
  );
}

/** Why the person's own text cannot be saved yet. */
export function textProblem(
  text: NonNullable<Draft["text"]>,
  { kind }: MergeView,
  versions: readonly Version[],
): string | undefined {
  if (unseenBy(text, versions).length > 0) return "Your text is older than a version";
  const isLeft = (mark: string): boolean =>
    text.value.includes(mark) && !versions.some(({ value }) => value.includes(mark));
  const mark = [OPENS, DIVIDES, CLOSES].find(isLeft);
  if (mark !== undefined) return `The result still has the mark ${mark.slice(0, 7)}`;
  const problem = kind === "json" ? jsonProblem(text.value) : undefined;
  return problem && `The result is not JSON: ${problem}`;
}

function resultText({ kind, root }: MergeView, parts: readonly Part[], picks: Picks): string {
  const orders = ordersOf(root);
  const all = new Map(picks);
  for (const part of parts) {
    if (!isQuestion(part) || picks.has(part.id) || orders.has(part)) continue;
    all.set(part.id, { value: kind === "json" ? JSON.stringify(`${OPENS} pick above, or write here`) : marked(part) });
  }
  const text = assembled(root, all) ?? "";
  return kind === "json" ? laidOut(text, "  ") : text;
}

function marked(part: Part): string {
  const sides = candidatesOf(part).map(({ places, value }, at) => {
    const lines = value === null || value === "" || value.endsWith("\n") ? (value ?? "") : `${value}\n`;
    return `${at === 0 ? OPENS : DIVIDES} ${names(places.map(letter))}\n${lines}`;
  });
  return `${sides.join("")}${CLOSES}\n`;
}

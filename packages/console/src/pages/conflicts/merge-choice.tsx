/** The node's merge of JSON or text: what is in the result already, the questions that are left, and the result itself. */
import {
  choiceOfPicks,
  draftProblem,
  isQuestion,
  namedVersions,
  resultOfDraft,
  rowsOf,
  withPlainLineEnds,
} from "@kvorum/core/checks";
import type { Choice, MergeView, Part } from "@kvorum/core/checks";
import { useMemo, useState } from "preact/hooks";
import { useKeys } from "../../app/keys.js";
import { Icon } from "../../parts/icon.js";
import { count, names } from "../../parts/text.js";
import { AlwaysNewest } from "./always-newest.js";
import { based, choicesOf, takenOf, typedIn, unseenBy, withChoice } from "./draft.js";
import { MergeTable } from "./merge-table.js";
import { ResultEditor } from "./result-editor.js";
import { SaveBar } from "./save-bar.js";
import { writerOf, type ChoiceProps, type Version } from "./types.js";

/** The editor of a longer text opens only on request: the browser takes long to lay it out again after each pick. */
const EDITOR_BYTES_MAX = 100_000;

export function MergeChoice({ view, ...props }: ChoiceProps & { readonly view: MergeView }) {
  const { shown, draft, setDraft, decide } = props;
  const { bucket, carried, mayConfigure } = shown;
  const siblings = useMemo(() => namedVersions(shown), [shown]);
  const takesAnswers = carried === true || view.woven === true;
  const isText = view.kind === "text";
  const rows = useMemo(() => rowsOf(view.root), [view]);
  const parts = useMemo(() => rows.map(({ part }) => part).filter(({ state }) => state !== "same"), [rows]);
  const choices = useMemo(() => choicesOf(draft, parts, siblings, takesAnswers), [draft.taken, draft.parts, parts]);
  const { picks, typed } = choices;
  const [wantsEditor, setWantsEditor] = useState(false);
  const isShortText = isText && siblings.every(({ bytes }) => bytes <= EDITOR_BYTES_MAX);
  const showsEditor = isShortText || wantsEditor || draft.text !== undefined;
  const edit = (): void => {
    setWantsEditor(true);
    document.querySelector<HTMLElement>(".result-editor textarea")?.focus();
  };
  useKeys([{ keys: "e", label: "edit", shown: true, run: edit }]);

  const lapsed = typedIn({ parts: draft.parts }, typed);
  const left = parts.filter((part) => (isQuestion(part) || typed.has(part.id)) && !picks.has(part.id)).length;
  const missing = useMemo(() => {
    const { text } = draft;
    if (text === undefined) return left === 0 ? undefined : `${count(left, isText ? "passage" : "field")} left`;
    if (unseenBy(text, siblings).length > 0) return "Your draft is older than one of the versions";
    return draftProblem(text.value, view, siblings);
  }, [draft.text, left]);
  const choice = (): Choice | undefined => {
    if (draft.text !== undefined) {
      const edited = resultOfDraft(draft.text.value, view, siblings);
      return edited.ok ? edited.choice : undefined;
    }
    const taken = takenOf(draft, siblings);
    // Versions with equal parts may still differ in their layout and their expiry.
    if (taken !== undefined && draft.parts === undefined && !takesAnswers) return { kind: "take", from: taken };
    return choiceOfPicks(view, picks, siblings);
  };
  const how = (): string => {
    if (draft.text !== undefined) return "edited the result";
    return picks.size === 0 ? "merged the changes" : `merged the changes, with ${count(picks.size, "choice")}`;
  };
  const save = (): void => {
    const made = choice();
    if (made !== undefined) void decide(made, how());
  };
  return (
    <>
      <Verdict parts={parts} versions={shown.siblings} isText={isText} />
      <MergeTable
        {...{ view, rows, choices }}
        isCarried={carried}
        offer={(path) => <AlwaysNewest {...{ bucket, path, mayConfigure }} ruled={props.ruled} />}
        versions={siblings}
        isLocked={draft.text !== undefined}
        choose={(part, made) => setDraft(withChoice(draft, part, made))}
        takeAll={({ dot }) => setDraft({ taken: based(dot, siblings) })}
      />
      {lapsed.length > 0 && (
        <p class="news lapsed" role="status">
          <strong>You typed this for a row that has changed since, so it is not in the result:</strong>
          {lapsed.map((text, at) => (
            <code key={at}>{text}</code>
          ))}
        </p>
      )}
      {showsEditor && <ResultEditor {...props} {...{ view, picks }} takesFocus={wantsEditor} />}
      <SaveBar {...props} {...{ missing, save }}>
        {!showsEditor && (
          <button type="button" class="btn" onClick={edit}>
            Edit result <kbd>E</kbd>
          </button>
        )}
        {draft.text === undefined && (draft.taken ?? draft.parts) !== undefined && (
          <button type="button" class="link" onClick={() => setDraft({})}>
            Discard my choices
          </button>
        )}
      </SaveBar>
    </>
  );
}

interface VerdictProps {
  readonly parts: readonly Part[];
  readonly versions: readonly Version[];
  readonly isText: boolean;
}

/** Says what the merge has done, and what it could not do. */
function Verdict({ parts, versions, isText }: VerdictProps) {
  const some = (state: Part["state"]): readonly Part[] => parts.filter((part) => part.state === state);
  const merged = some("merged");
  const ruled = some("ruled");
  const conflicts = some("conflict");
  const unknown = some("unknown");
  const counted = ({ length }: readonly Part[], one: string, many: string): string =>
    `${count(length, isText ? "passage" : "field")} ${length === 1 ? one : many}`;
  const writers = [...new Set(merged.flatMap(({ changedBy }) => changedBy))]
    .sort((a, b) => a - b)
    .map((at) => writerOf(versions, at));
  const questions = conflicts.length + unknown.length;
  const isOneText = (): boolean => {
    const values = versions.map(({ value }) => value);
    return new Set(values).size > 1 && new Set(values.map(withPlainLineEnds)).size === 1;
  };
  const sentences = [
    conflicts.length > 0 && `${counted(conflicts, "was", "were")} changed in different ways.`,
    unknown.length > 0 &&
      `${counted(unknown, "differs", "differ")}, and the versions do not record who changed ` +
        `${unknown.length === 1 ? "it" : "them"}.`,
    merged.length > 0 &&
      `${count(merged.length, questions > 0 ? "other change" : "change")}${writers.length > 0 ? ` by ${names(writers)}` : ""} ${merged.length === 1 ? "is" : "are"} in the result.`,
    ruled.length > 0 && `${counted(ruled, "was", "were")} resolved by the bucket's merge rules.`,
    parts.length === 0 &&
      (isOneText()
        ? "The versions differ only in their line ends or a byte order mark."
        : "All versions are identical."),
  ];
  return (
    <div class="merge-verdict">
      <Icon shape={questions === 0 ? "fine" : "open"} />
      <h2>{questions === 0 ? "Merged without conflicts" : `${count(questions, "conflict")} to resolve`}</h2>
      <p>{sentences.filter(Boolean).join(" ")}</p>
    </div>
  );
}

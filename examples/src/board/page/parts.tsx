/** What the parts of the page share: conflicts, errors, a form, and small things. */
import { KvorumError, type Answers, type Document } from "@kvorum/client";
import { diffWordsWithSpace } from "diff";
import { useState, type KeyboardEvent, type ReactNode, type SubmitEvent } from "react";

const DELETED = "One person deleted this while another changed it.";

/** Whether an editor's document has a conflict, or a save in doubt. */
export function needsDecision(editor: {
  stored: { questions: readonly unknown[] } | undefined;
  error: Error | undefined;
}): boolean {
  const { stored, error } = editor;
  return Boolean(stored?.questions.length) || (error instanceof KvorumError && error.code === "outcome-unknown");
}

/** Each conflict of a document, with who wrote what. A click resolves it for all users. */
export function Conflicts<T>(props: { document: Document<T>; decide: (answers: Answers<T>) => Promise<unknown> }) {
  const { write, isBusy, error } = useWrite();
  return (props.document as Document<unknown>).questions.map(({ path, candidates }) => (
    <div key={path} className="conflict" role="group" aria-label="Conflict">
      <p role="status">
        <strong>{path === "" ? DELETED : `Two people changed the ${path.slice(1)} at once.`}</strong> Kvorum keeps both
        until one of you chooses.
      </p>
      {candidates.map(({ value, writer = "Unknown", timestamp }, at) => (
        <div key={at} className="candidate">
          <p>
            <Avatar name={writer} /> <strong>{writer}</strong> <Time ms={timestamp} />
          </p>
          <blockquote>
            {path === "" ? textOf(value) || "Deleted it" : difference(value, candidates.at(at - 1)?.value)}
          </blockquote>
          <button aria-disabled={isBusy} onClick={() => write(() => props.decide({ [path]: value } as Answers<T>))}>
            {path === "" && value === undefined ? "Delete it" : `Keep ${writer}’s version`}
            {candidates.filter((each) => each.writer === writer && each.value !== undefined).length > 1 && ` ${at + 1}`}
          </button>
        </div>
      ))}
      <Problem error={error} />
    </div>
  ));
}

/** `value`, with the words marked that `other` lacks. */
function difference(value: unknown, other: unknown) {
  const printed = (of: unknown) => (typeof of === "string" ? of : (JSON.stringify(of) ?? ""));
  const words = diffWordsWithSpace(printed(other), printed(value)).filter(({ removed }) => !removed);
  return words.map(({ value, added }, at) => (added ? <mark key={at}>{value}</mark> : value));
}

/** What users have typed in an issue, a project or its notes, whose one Yjs text has the name "". */
export function textOf(document: unknown): string {
  const { title, name, goal, "": notes } = (document ?? {}) as Record<string, string | undefined>;
  return [title, name, goal, notes].filter(Boolean).join("\n");
}

/** The text in each form that its user has changed and not submitted. It stays while another project is shown. */
export const drafts = new Map<string, string>();

interface TitleFormProps {
  /** Names the form's draft. */
  id: string;
  label: string;
  action: string;
  maxLength: number;
  /** The text to start with. */
  title?: string;
  isBusy?: boolean;
  onSave: (title: string, clear: () => void) => void;
  onCancel?: () => void;
  /** Further buttons. */
  children?: ReactNode;
}

export function TitleForm(props: TitleFormProps) {
  const { id, label, action, maxLength, title, isBusy, onSave, onCancel, children } = props;
  const [typed, showTyped] = useState(drafts.get(id) ?? title ?? "");
  const setTyped = (text: string): void => {
    if (text === (title ?? "")) drafts.delete(id);
    else drafts.set(id, text);
    showTyped(text);
  };
  const cancelOnEscape = ({ key }: KeyboardEvent): void => {
    if (key === "Escape" && onCancel && (!drafts.has(id) || confirm("Discard what you have typed?"))) onCancel();
  };
  // The user may go on typing while the server responds.
  const clear = (): void => void (drafts.get(id) === typed && setTyped(""));
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    if (typed.trim() !== "") onSave(typed.trim(), clear);
  };
  return (
    <form className="row" onSubmit={submit} onKeyDown={cancelOnEscape}>
      <input
        autoFocus={title !== undefined}
        aria-label={label}
        placeholder={label}
        maxLength={maxLength}
        value={typed}
        onChange={(event) => setTyped(event.target.value)}
      />
      <button className="primary" aria-disabled={isBusy}>
        {action}
      </button>
      {onCancel && <input type="button" value="Cancel" onClick={onCancel} />}
      {children}
    </form>
  );
}

/** Runs one write at a time, and keeps its error for {@link Problem}. Its button stays enabled, to keep the focus. */
export function useWrite() {
  const [state, setState] = useState<{ isBusy: boolean; error?: Error }>({ isBusy: false });
  const write = (work: () => Promise<unknown>): void => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    work().then(
      () => setState({ isBusy: false }),
      (error: Error) => setState({ isBusy: false, error }),
    );
  };
  return { ...state, write };
}

const HEADLINES: Partial<Record<KvorumError["code"], string>> = {
  forbidden: "Kvorum refused this: your grant does not cover it.",
  unauthorized: "You are no longer signed in. Reload the page.",
  unreachable: "Kvorum cannot be reached.",
  timeout: "Kvorum does not respond.",
  "quorum-not-met": "Too few of Kvorum’s nodes respond.",
  "storage-failed": "Your changes cannot be stored.",
};

/** The editors outlast these errors, so the page reports them once, and not as a problem. */
export function isOutage(error: Error | undefined): boolean {
  return error instanceof KvorumError && ["unreachable", "timeout", "quorum-not-met"].includes(error.code);
}

interface UnsentProps {
  error: Error | undefined;
  stored: object | undefined;
  saveAgain: () => void;
  discard: () => void;
}

/** Why an editor's changes are not sent, unless that is an outage. Only `outcome-unknown` needs the user. */
export function Unsent({ error, stored, saveAgain, discard }: UnsentProps) {
  if (isOutage(error)) return null;
  if (!(error instanceof KvorumError) || error.code !== "outcome-unknown") return <Problem error={error} />;
  const note = stored
    ? "It is not known whether they have arrived. If they have, a vote would count twice."
    : "This was deleted meanwhile, and your changes would bring it back.";
  return (
    <Problem error={error} headline="Send your changes again?" note={note}>
      <p className="choice">
        <button onClick={saveAgain}>Send them again</button>
        <button onClick={discard}>Discard them</button>
      </p>
    </Problem>
  );
}

export function Problem(props: {
  error: Error | undefined;
  headline?: string;
  note?: string | undefined;
  children?: ReactNode;
}) {
  const { error, headline, note, children } = props;
  if (error === undefined) return null;
  const known = error instanceof KvorumError ? error : undefined;
  return (
    <div className="problem">
      <strong role="alert">{headline ?? (known && HEADLINES[known.code]) ?? "Something went wrong."}</strong>
      {note ?? (known?.effect === "unknown" && "Your change may or may not have been saved.")}
      {children}
      <details>
        <summary>Details</summary>
        <code>{error.message}</code>
      </details>
    </div>
  );
}

export function Status({ text, isGood }: { text: string; isGood?: boolean }) {
  return <span className={isGood ? "status good" : "status"}>{text}</span>;
}

export function Avatar({ name }: { name: string }) {
  return <span className="avatar" data-initial={name[0]} aria-hidden="true" />;
}

export function Time({ ms }: { ms: number }) {
  return <time>{new Date(ms).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" })}</time>;
}

/** What issues and notes share: conflicts, errors, and small things. */
import { KvorumError, type Answers, type Document } from "@kvorum/client";
import { diffWords } from "diff";
import { useState } from "preact/hooks";

/** Each conflict of a document, with who wrote what. A click resolves it for all users. */
export function Conflicts<T>(props: { document: Document<T>; decide: (answers: Answers<T>) => Promise<unknown> }) {
  const { write, isBusy, error } = useWrite();
  return (props.document as Document<unknown>).questions.map(({ path, candidates }) => (
    <div class="conflict" role="group" aria-label="Conflict">
      <p role="status">
        <strong>Two people changed the {path.slice(1)} at once.</strong> Kvorum keeps both until one of you chooses.
      </p>
      {candidates.map(({ value, writer = "Unknown", timestamp }, at) => (
        <div class="candidate">
          <p>
            <Avatar name={writer} /> <strong>{writer}</strong> <Time ms={timestamp} />
          </p>
          <blockquote>{difference(value, candidates.at(at - 1)?.value)}</blockquote>
          <button disabled={isBusy} onClick={() => write(() => props.decide({ [path]: value } as Answers<T>))}>
            Keep {writer}’s version
          </button>
        </div>
      ))}
      <Problem error={error} />
    </div>
  ));
}

/** The lines of `value` that `other` lacks, with the words that differ marked. */
function difference(value: unknown, other: unknown) {
  const linesOf = (of: unknown) => (typeof of === "string" ? of : (JSON.stringify(of) ?? "")).split("\n");
  const only = (lines: string[], others: string[]) => lines.filter((line) => !others.includes(line)).join("\n");
  const [mine, theirs] = [linesOf(value), linesOf(other)];
  const words = diffWords(only(theirs, mine), only(mine, theirs)).filter(({ removed }) => !removed);
  return words.map(({ value, added }) => (added ? <mark>{value}</mark> : value));
}

/** Runs a write, and keeps its error for {@link Problem}. */
export function useWrite() {
  const [state, setState] = useState<{ isBusy: boolean; error?: Error }>({ isBusy: false });
  const write = (work: () => Promise<unknown>): void => {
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
};

export function Problem({ error, note }: { error: Error | undefined; note?: string | undefined }) {
  if (error === undefined) return null;
  const known = error instanceof KvorumError ? error : undefined;
  return (
    <div class="problem">
      <strong role="alert">{(known && HEADLINES[known.code]) ?? "Something went wrong."}</strong>
      {note ?? (known?.effect === "unknown" && "Your change may or may not have been saved.")}
      <details>
        <summary>Details</summary>
        <code>{error.message}</code>
      </details>
    </div>
  );
}

export function Avatar({ name }: { name: string }) {
  return <span class="avatar" data-initial={name[0]} aria-hidden="true" />;
}

export function Time({ ms }: { ms: number }) {
  return <time>{new Date(ms).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" })}</time>;
}

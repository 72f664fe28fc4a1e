/** The changes on this device that Kvorum does not have, from all tabs and projects, and a list of those that it refuses. */
import type { PendingChange } from "@kvorum/client";
import { useEffect, useState, type ReactNode } from "react";
import { Problem, textOf, useWrite } from "./parts.js";
import { kv, remembered } from "./session.js";

export interface ChangeText {
  readonly id: string;
  readonly heading: string;
  /** What the user would want to copy. */
  readonly text: string;
}

export interface UnsentChange extends ChangeText {
  readonly entry: PendingChange;
}

const POLL_MS = 500;
const REFUSALS = new Set(["forbidden", "bad-value", "not-found"]);
const KINDS: Record<string, string> = { issues: "Issue in", notes: "Notes of", projects: "Name and goal of" };

export async function unsentChanges(): Promise<UnsentChange[]> {
  return (await kv.offline.pending()).map((entry) => {
    const { bucket, key, sort, value, deleted } = entry;
    const project = (remembered(`name/${key}`) as string | undefined) ?? "a project";
    const heading = `${deleted ? "Deleted issue in" : (KINDS[bucket] ?? "Change in")} ${project}`;
    return { id: `${bucket}/${key}/${sort}`, heading, text: textOf(value ?? deleted), entry };
  });
}

/** Undefined at first. It polls, because other tabs and closed editors tell the page nothing. */
export function useUnsentChanges(): UnsentChange[] | undefined {
  const [changes, setChanges] = useState<UnsentChange[]>();
  useEffect(() => {
    let isShown = true;
    const poll = async (): Promise<void> => {
      // The editors report a store that fails, and know their own changes.
      setChanges(await unsentChanges().catch(() => []));
      setTimeout(() => isShown && void poll(), POLL_MS);
    };
    void poll();
    return () => void (isShown = false);
  }, []);
  return changes;
}

/** In a project that the user has left, no editor could show any error, so each one counts. */
export function isRefused(
  { entry: { key: project, error } }: UnsentChange,
  projects: readonly string[] | undefined,
): boolean {
  return (
    REFUSALS.has(error?.code ?? "") || (error?.code === "outcome-unknown" && projects?.includes(project) === false)
  );
}

export function Refused({ changes }: { changes: readonly UnsentChange[] }) {
  const { write, isBusy, error } = useWrite();
  const note = "You may no longer be a member of their project. They stay on this device until you discard them.";
  return (
    <section className="refused" aria-label="Refused changes">
      <Problem error={changes[0]?.entry.error} headline="Kvorum has refused these changes." note={note}>
        {changes.map((change) => (
          <Change key={change.id} {...change}>
            <p className="choice">
              <button onClick={() => write(async () => navigator.clipboard.writeText(change.text))}>Copy</button>
              <button
                className="danger"
                aria-disabled={isBusy}
                onClick={() => write(() => kv.offline.discard(change.entry))}
              >
                Discard
              </button>
            </p>
          </Change>
        ))}
      </Problem>
      <Problem error={error} />
    </section>
  );
}

export function Change({ heading, text, children }: ChangeText & { children?: ReactNode }) {
  return (
    <div className="candidate change" role="group" aria-label={heading}>
      <p>{heading}</p>
      <blockquote tabIndex={0}>{text}</blockquote>
      {children}
    </div>
  );
}

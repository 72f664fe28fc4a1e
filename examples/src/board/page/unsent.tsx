/** The changes on this device that Kvorum does not have, from all tabs and projects, and a list of those that it refuses. */
import { useEffect, useState } from "react";
import { allNotebooks } from "./notebook.js";
import { Problem, useWrite } from "./parts.js";
import { kv } from "./session.js";

export interface UnsentChange {
  readonly id: string;
  readonly project: string;
  readonly kind: string;
  /** What the user would want to copy. */
  readonly text: string;
  readonly error: (Error & { readonly code?: string }) | undefined;
  readonly discard: () => Promise<void>;
}

const POLL_MS = 500;
const REFUSALS = new Set(["forbidden", "bad-value"]);

export async function unsentChanges(): Promise<UnsentChange[]> {
  const documents = (await kv.offline.pending()).map((entry) => ({
    id: `${entry.bucket}/${entry.key}/${entry.sort}`,
    project: entry.key,
    kind: entry.bucket === "issues" ? "Issue" : "Project",
    text: textOf(entry.value),
    error: entry.error,
    discard: () => kv.offline.discard(entry),
  }));
  const notebooks = await allNotebooks();
  await Promise.all(notebooks.map((notebook) => notebook.refresh()));
  const notes = notebooks
    .filter(({ state }) => state.isUnsent)
    .map((notebook) => ({
      id: `notes/${notebook.project}`,
      project: notebook.project,
      kind: "Notes",
      text: notebook.doc.getText().toJSON(),
      error: notebook.state.error,
      discard: () => notebook.discard(),
    }));
  return [...documents, ...notes];
}

function textOf(value: unknown): string {
  if (value === undefined) return "(deleted)";
  const { title, name, goal } = value as Record<string, string | undefined>;
  return [title, name, goal].filter(Boolean).join("\n");
}

/** Undefined at first. It polls, because other tabs and closed editors tell the page nothing. */
export function useUnsentChanges(): UnsentChange[] | undefined {
  const [changes, setChanges] = useState<UnsentChange[]>();
  useEffect(() => {
    // The editors report a store that fails, and know their own changes.
    const read = async () => setChanges(await unsentChanges().catch(() => []));
    const timer = setInterval(() => void read(), POLL_MS);
    void read();
    return () => clearInterval(timer);
  }, []);
  return changes;
}

/** In a project that the user has left, no editor could show any error, so each one counts. */
export function isRefused({ project, error }: UnsentChange, projects: readonly string[] | undefined): boolean {
  return (
    REFUSALS.has(error?.code ?? "") || (error?.code === "outcome-unknown" && projects?.includes(project) === false)
  );
}

export function Refused({ changes }: { changes: readonly UnsentChange[] }) {
  const { write, isBusy, error } = useWrite();
  const note = "You may no longer be a member of their project. They stay on this device until you discard them.";
  return (
    <section className="refused" aria-label="Refused changes">
      <Problem error={changes[0]?.error} headline="Kvorum has refused these changes." note={note}>
        {changes.map(({ id, kind, text, discard }) => (
          <div key={id} className="candidate" role="group" aria-label={kind}>
            <p>{kind}</p>
            <blockquote>{text}</blockquote>
            <p className="choice">
              <button onClick={() => write(async () => navigator.clipboard.writeText(text))}>Copy</button>
              <button className="danger" disabled={isBusy} onClick={() => write(discard)}>
                Discard
              </button>
            </p>
          </div>
        ))}
      </Problem>
      <Problem error={error} />
    </section>
  );
}

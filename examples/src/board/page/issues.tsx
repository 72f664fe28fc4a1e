/** A board's issues: one page of a local index, which is read again whenever an issue changes. */
import type { Document, DocumentCollection, Kvorum } from "@kvorum/client";
import { useEffect, useState } from "preact/hooks";
import { openIssues, TEAM, USERS, type Issue } from "../model.js";
import { Avatar, Conflicts, Problem, Time, useWrite } from "./parts.js";

type Collection = DocumentCollection<Issue>;
type Found = Document<Issue> & { readonly sort: string; readonly cursor: string };
/** `of`: the cursors for which it was read. */
type Page = { value?: Found[] | undefined; error?: Error | undefined; of?: string[] };

const PAGE = 5;
const VIEWS = ["Open", "Mine", "Done"] as const;

/** Newest first, with one issue more than a page, which tells that there is a next page. */
async function findPage(issues: Collection, view: string, user: string, cursor?: string): Promise<Found[]> {
  const [index, equal] = view === "Mine" ? ["byOwner", [user, false]] : ["byState", [view === "Done"]];
  const found = [];
  for await (const issue of issues.find(index, { equal, reverse: true, limit: PAGE + 1, cursor })) found.push(issue);
  return found;
}

export function Issues({ kv, board, user }: { kv: Kvorum; board: string; user: string }) {
  const bucket = openIssues(kv);
  const issues = bucket.collection(board);
  const [{ view, cursors }, show] = useState({ view: "Open", cursors: [] as string[] });
  const [{ value: found, error, of }, setPage] = useState<Page>({});

  useEffect(() => {
    const leave = new AbortController();
    const follow = async () => {
      const read = () => findPage(issues, view, user, cursors.at(-1));
      for await (const page of bucket.live(read, { key: board, signal: leave.signal }))
        setPage({ ...page, of: cursors });
    };
    follow().catch((error: Error) => setPage({ error }));
    return () => leave.abort();
  }, [view, cursors]);

  const next = of === cursors && found?.[PAGE] && found[PAGE - 1]?.cursor;
  return (
    <section class="issues">
      <div class="heading">
        <h2>Issues</h2>
        <div class="views">
          {VIEWS.map((name) => (
            <button aria-pressed={name === view} onClick={() => show({ view: name, cursors: [] })}>
              {name}
            </button>
          ))}
        </div>
      </div>
      <Problem error={error} note={found && "This list may be outdated. The page keeps trying."} />
      {found && <NewIssue issues={issues} user={user} />}
      <ul>
        {found?.slice(0, PAGE).map((issue) => (
          <Row key={issue.sort} issues={issues} issue={issue} />
        ))}
      </ul>
      {found?.length === 0 && <p class="empty">No issues here.</p>}
      <div class="pages" hidden={!next && cursors.length === 0}>
        <button disabled={cursors.length === 0} onClick={() => show({ view, cursors: cursors.slice(0, -1) })}>
          Newer
        </button>
        Page {cursors.length + 1}
        <button disabled={!next} onClick={() => show({ view, cursors: [...cursors, next as string] })}>
          Older
        </button>
      </div>
    </section>
  );
}

function NewIssue({ issues, user }: { issues: Collection; user: string }) {
  // The id stays until the write has succeeded, so trying again after a timeout cannot add the issue twice.
  const [id, setId] = useState(() => crypto.randomUUID());
  const { write, isBusy, error } = useWrite();
  const add = (title: string, clear: () => void) =>
    write(async () => {
      await issues.put(id, { title, owner: user, done: false, created: Date.now() });
      setId(crypto.randomUUID());
      clear();
    });
  return (
    <>
      <TitleForm isBusy={isBusy} onSave={add} />
      <Problem error={error} />
    </>
  );
}

function Row({ issues, issue }: { issues: Collection; issue: Found }) {
  const { sort, value, context } = issue;
  const { write, isBusy, error } = useWrite();
  const patch = (fields: Partial<Issue>) => write(() => issues.patch(sort, fields));

  // The form saves with the context from when it was opened. So Kvorum can tell that a rename in between was not seen.
  const [opened, open] = useState<Found | undefined>(undefined);
  const rename = async (title: string, from: Found) => {
    await issues.put(sort, { ...from.value, title }, { context: from.context });
    open(undefined);
  };

  return (
    <li aria-busy={isBusy}>
      {opened ? (
        <TitleForm
          title={opened.value.title}
          isBusy={isBusy}
          onSave={(title) => write(() => rename(title, opened))}
          onCancel={() => open(undefined)}
        />
      ) : (
        <div class="row">
          <input type="checkbox" aria-label="Done" checked={value.done} onChange={() => patch({ done: !value.done })} />
          <p>
            <span class="title">{value.title}</span>
            <Time ms={value.created} />
          </p>
          <label class="owner" hidden={issues.key !== TEAM}>
            <Avatar name={value.owner} />
            <select aria-label="Owner" value={value.owner} onChange={(e) => patch({ owner: e.currentTarget.value })}>
              {USERS.map((name) => (
                <option>{name}</option>
              ))}
            </select>
          </label>
          <button class="quiet" onClick={() => open(issue)}>
            Rename
          </button>
        </div>
      )}
      <Problem error={error} />
      <Conflicts document={issue} decide={(answers) => issues.decide(sort, answers, { context })} />
    </li>
  );
}

interface TitleFormProps {
  /** Without it, the form is for a new issue. */
  title?: string;
  isBusy: boolean;
  onSave: (title: string, clear: () => void) => void;
  onCancel?: () => void;
}

const focus = (input: HTMLElement | null) => input?.focus();

function TitleForm({ title, isBusy, onSave, onCancel }: TitleFormProps) {
  const [label, action, ref] = title === undefined ? ["New issue", "Add", null] : ["Title", "Save", focus];
  const [typed, setTyped] = useState(title ?? "");
  const submit = (event: Event) => {
    event.preventDefault();
    if (typed.trim() !== "") onSave(typed.trim(), () => setTyped(""));
  };
  return (
    <form class="row" onSubmit={submit}>
      <input
        ref={ref}
        aria-label={label}
        placeholder={label}
        value={typed}
        onInput={(e) => setTyped(e.currentTarget.value)}
      />
      <button class="primary" disabled={isBusy}>
        {action}
      </button>
      {onCancel && <input type="button" value="Cancel" onClick={onCancel} />}
    </form>
  );
}

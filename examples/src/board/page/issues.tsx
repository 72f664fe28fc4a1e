/** A project's issues: one page of a local index, which is read again whenever an issue changes. */
import type { Document } from "@kvorum/client";
import { useLive } from "@kvorum/client/react";
import { useState } from "react";
import { issuesOf, type Issue } from "../model.js";
import { Avatar, Conflicts, Problem, Time, TitleForm, useWrite } from "./parts.js";
import type { ProjectProps } from "./project.js";
import { user } from "./session.js";

type Collection = ReturnType<typeof issuesOf>;
type Found = Document<Issue> & { readonly sort: string };

const PAGE = 5;
const VIEWS = ["Open", "Mine", "Done"];

/** Newest first, with one issue more than a page, which tells that there is a next page. */
function findPage(issues: Collection, view: string, cursor: string | undefined) {
  // Another member's page can store anything. An invalid issue must not hide the others.
  const page = { reverse: true, limit: PAGE + 1, cursor, onUnreadable: console.warn };
  return view === "Mine"
    ? issues.find("byOwner", { ...page, equal: [user, false] }).toArray()
    : issues.find("byState", { ...page, equal: [view === "Done"] }).toArray();
}

export function Issues(props: ProjectProps & { members: string[]; connectError: Error | undefined }) {
  const { kv, project, members, connectError } = props;
  const issues = kv && issuesOf(kv, project);
  const [{ view, cursors }, show] = useState({ view: "Open", cursors: [] as string[] });
  const cursor = cursors.at(-1);
  const {
    value: found,
    error,
    isLoading,
  } = useLive(issues, (issues) => findPage(issues, view, cursor), { deps: [view, cursor], keepPrevious: true });

  const next = found?.[PAGE] && found[PAGE - 1]?.cursor;
  return (
    <section className="issues">
      <div className="heading">
        <h2>Issues</h2>
        <div className="views">
          {VIEWS.map((name) => (
            <button key={name} aria-pressed={name === view} onClick={() => show({ view: name, cursors: [] })}>
              {name}
            </button>
          ))}
        </div>
      </div>
      <Problem error={connectError} headline="The board is offline." note="The issues return with the connection." />
      <Problem error={error} note={found && "This list may be outdated. The page keeps trying."} />
      {issues && <NewIssue issues={issues} />}
      <ul aria-busy={isLoading}>
        {issues &&
          found
            ?.slice(0, PAGE)
            .map((issue) => <Row key={issue.sort} issues={issues} issue={issue} members={members} />)}
      </ul>
      {found?.length === 0 && <p className="empty">No issues here.</p>}
      <div className="pages" hidden={!next && cursors.length === 0}>
        <button disabled={cursors.length === 0} onClick={() => show({ view, cursors: cursors.slice(0, -1) })}>
          Newer
        </button>
        Page {cursors.length + 1}
        <button disabled={!next || isLoading} onClick={() => show({ view, cursors: [...cursors, next as string] })}>
          Older
        </button>
      </div>
    </section>
  );
}

function NewIssue({ issues }: { issues: Collection }) {
  // The id stays until the write has succeeded, so trying again after a timeout cannot add the issue twice.
  const [id, setId] = useState(() => crypto.randomUUID());
  const { write, isBusy, error } = useWrite();
  const add = (title: string, clear: () => void) =>
    write(async () => {
      await issues.put(id, { title, owner: user, created: Date.now() });
      setId(crypto.randomUUID());
      clear();
    });
  return (
    <>
      <TitleForm label="New issue" action="Add" maxLength={200} isBusy={isBusy} onSave={add} />
      <Problem error={error} />
    </>
  );
}

function Row({ issues, issue, members }: { issues: Collection; issue: Found; members: string[] }) {
  const { sort, value, context } = issue;
  const { write, isBusy, error } = useWrite();
  const patch = (change: Parameters<Collection["patch"]>[1]) => write(() => issues.patch(sort, change));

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
          label="Title"
          action="Save"
          title={opened.value.title}
          maxLength={200}
          isBusy={isBusy}
          onSave={(title) => write(() => rename(title, opened))}
          onCancel={() => open(undefined)}
        />
      ) : (
        <div className="row">
          <input type="checkbox" aria-label="Done" checked={value.done} onChange={() => patch({ done: !value.done })} />
          <p>
            <span className="title">{value.title}</span>
            <Time ms={value.created} />
          </p>
          <div className="actions">
            <button className="votes" title="Vote" onClick={() => patch({ increment: { "/votes": 1 } })}>
              {value.votes}
            </button>
            <label className="owner" hidden={members.length < 2}>
              <Avatar name={value.owner} />
              <select aria-label="Owner" value={value.owner} onChange={(event) => patch({ owner: event.target.value })}>
                {members.map((name) => (
                  <option key={name}>{name}</option>
                ))}
              </select>
            </label>
            <button className="quiet" onClick={() => open(issue)}>
              Rename
            </button>
          </div>
        </div>
      )}
      <Problem error={error} />
      <Conflicts document={issue} decide={(answers) => issues.decide(sort, answers, { context })} />
    </li>
  );
}

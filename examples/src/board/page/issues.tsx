/** A project's issues. The page has all of them, so it filters and sorts them itself, with or without a network. */
import type { ListItem } from "@kvorum/client";
import type { ListEditorState } from "@kvorum/client/react";
import { useState } from "react";
import { issuesOf, type Issue } from "../model.js";
import { Avatar, Conflicts, drafts, isOutage, needsDecision, Problem, Time, TitleForm, Unsent } from "./parts.js";
import { kv, user } from "./session.js";

/** Each issue whose title is being edited, as it was when its form was opened. */
export type Opened = Record<string, ListItem<Issue> | undefined>;

interface IssuesProps {
  project: string;
  issues: ListEditorState<Issue>;
  members: string[];
}

const PAGE = 5;
const VIEWS = {
  Open: ({ done }: Issue) => !done,
  Mine: ({ done, owner }: Issue) => !done && owner === user,
  Done: ({ done }: Issue) => done,
};
type View = keyof typeof VIEWS;

export function Issues({
  opened,
  setOpened,
  ...props
}: IssuesProps & { opened: Opened; setOpened: (all: Opened) => void }) {
  const { items, status, error, set } = props.issues;
  const [{ view, wanted }, show] = useState({ view: "Open" as View, wanted: 0 });
  const found = items
    .filter((item) => !needsDecision(item) && VIEWS[view](item.value))
    .sort((a, b) => b.value.created - a.value.created);
  const last = Math.max(0, Math.ceil(found.length / PAGE) - 1);
  const page = Math.min(wanted, last);
  const onPage = found.slice(page * PAGE, (page + 1) * PAGE);
  // An issue that waits for a decision is on every page of every view. So is an open form, even if its issue was deleted.
  const pinned = items.filter((item) => needsDecision(item) || (opened[item.sort] && !onPage.includes(item)));
  const deleted = Object.values(opened).flatMap((item) =>
    item && !items.some(({ sort }) => sort === item.sort) ? [item] : [],
  );
  const shown = [...pinned, ...deleted, ...onPage];

  const add = (title: string, clear: () => void): void => {
    set(crypto.randomUUID(), { title, owner: user, created: Date.now(), done: false, votes: 0 });
    show({ view: view === "Done" ? "Open" : view, wanted: 0 });
    clear();
  };
  return (
    <section className="issues">
      <div className="heading">
        <h2>Issues</h2>
        <div className="views">
          {(Object.keys(VIEWS) as View[]).map((name) => (
            <button key={name} aria-pressed={name === view} onClick={() => show({ view: name, wanted: 0 })}>
              {name}
            </button>
          ))}
        </div>
      </div>
      {!isOutage(error) && !shown.some((item) => item.error === error) && <Problem error={error} />}
      <TitleForm id={props.project} label="New issue" action="Add" maxLength={200} onSave={add} />
      <ul>
        {shown.map((item) => (
          <Row
            key={item.sort}
            {...props}
            item={item}
            isDeleted={deleted.includes(item)}
            opened={opened[item.sort]?.value.title}
            setOpen={(isOpen) => {
              drafts.delete(item.sort);
              setOpened({ ...opened, [item.sort]: isOpen ? item : undefined });
            }}
          />
        ))}
      </ul>
      {status !== "loading" && shown.length === 0 && <p className="empty">No issues here.</p>}
      {status === "loading" && error && <p className="empty">This device has no copy of the issues yet.</p>}
      <div className="pages" hidden={last === 0}>
        <button aria-disabled={page === 0} onClick={() => show({ view, wanted: Math.max(0, page - 1) })}>
          Newer
        </button>
        Page {page + 1} of {last + 1}
        <button aria-disabled={page === last} onClick={() => show({ view, wanted: Math.min(last, page + 1) })}>
          Older
        </button>
      </div>
    </section>
  );
}

interface RowProps extends IssuesProps {
  item: ListItem<Issue>;
  isDeleted: boolean;
  /** The title from when the form was opened. Undefined while it is closed. */
  opened: string | undefined;
  setOpen: (isOpen: boolean) => void;
}

function Row({ project, issues, members, item, isDeleted, opened, setOpen }: RowProps) {
  const { sort, value, status, stored } = item;
  // An issue keeps an owner who is no longer a member.
  const owners = [...new Set([...members, value.owner])];
  const change = (fields: Partial<Issue>): void => issues.set(sort, { ...value, ...fields });
  const rename = (title: string): void => {
    if (title !== opened || isDeleted) change({ title });
    setOpen(false);
  };
  const remove = (): void => {
    issues.delete(sort);
    setOpen(false);
  };

  return (
    <li>
      {opened === undefined ? (
        <div className="row">
          <input
            type="checkbox"
            aria-label={`Done: ${value.title}`}
            checked={value.done}
            onChange={() => change({ done: !value.done })}
          />
          <p>
            <span className="title">{value.title}</span>
            <Time ms={value.created} />
            {status === "unsaved" && <span className="status unsent">Not sent yet</span>}
          </p>
          <div className="actions">
            <button
              className="votes"
              title="Vote"
              aria-label={`Vote for ${value.title}: ${value.votes}`}
              onClick={() => change({ votes: value.votes + 1 })}
            >
              {value.votes}
            </button>
            <label className="owner" hidden={owners.length < 2}>
              <Avatar name={value.owner} />
              <select
                aria-label={`Owner of ${value.title}`}
                value={value.owner}
                onChange={({ target }) => change({ owner: target.value })}
              >
                {owners.map((name) => (
                  <option key={name}>{name}</option>
                ))}
              </select>
            </label>
            <button className="quiet edit" aria-label={`Edit: ${value.title}`} onClick={() => setOpen(true)}>
              Edit
            </button>
          </div>
        </div>
      ) : (
        <>
          <TitleForm
            id={sort}
            label="Title"
            action="Save"
            title={opened}
            maxLength={200}
            onSave={rename}
            onCancel={() => setOpen(false)}
          >
            <input type="button" value="Delete" className="danger" onClick={remove} />
          </TitleForm>
          {value.title !== opened && <p className="hint">Meanwhile, this issue was renamed to “{value.title}”.</p>}
          {isDeleted && <p className="hint">Meanwhile, this issue was deleted. Saving brings it back.</p>}
        </>
      )}
      <Unsent {...item} saveAgain={() => issues.saveAgain(sort)} discard={() => issues.discard(sort)} />
      {stored && (
        <Conflicts document={stored} decide={(answers) => issuesOf(kv, project).decide(sort, answers, stored)} />
      )}
    </li>
  );
}

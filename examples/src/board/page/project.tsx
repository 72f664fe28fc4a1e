/** One project: its settings, which are saved while the user types, its members, its issues and its notes. */
import { useEditor, useListEditor, useLive, type EditorState } from "@kvorum/client/react";
import { useLayoutEffect, useState } from "react";
import { createPortal } from "react-dom";
import { issuesOf, listOf, membersOf, projectsOf, USERS, type Project } from "../model.js";
import { Issues, type Opened } from "./issues.js";
import { Notes, useNotes } from "./notes.js";
import { Avatar, Conflicts, isOutage, needsDecision, Problem, Unsent, useWrite } from "./parts.js";
import { kv, post, user, useRemembered } from "./session.js";
import type { Report } from "./summary.js";

interface EntryProps {
  project: string;
  main: Element | null;
  onReport: (project: string, report: Report) => void;
}

/**
 * A project's link, and its view in `main` if it is the current one. The editors of all projects stay open, so each has a copy on this
 * device, and can report its conflicts and unsent changes.
 */
export function ProjectEntry({ project, main, onReport }: EntryProps) {
  const settings = useEditor(projectsOf(kv), project);
  const issues = useListEditor(issuesOf(kv, project));
  const notes = useNotes(project);
  const [opened, setOpened] = useState<Opened>({});
  const members = useRemembered(`members/${project}`, useLive(membersOf(kv, project), listOf).value) ?? [];

  // The name is remembered for the list of refused changes, which outlasts the user's membership.
  const name = useRemembered(`name/${project}`, settings.value && (settings.value.name.trim() || "Untitled")) ?? "…";
  const parts = [settings, issues, notes];
  const isOffline = parts.some(({ error }) => isOutage(error));
  const isLoading = parts.some(({ status }) => status === "loading");
  const isUnsent = parts.some(({ status }) => status === "unsaved");
  const isKept = parts.every((part) => part.isKept);
  const hasFailed = parts.some(({ error }) => error !== undefined);
  const asks = [settings, ...issues.items].some(needsDecision);
  // Before the page is painted, so that it never shows a change beside "saved".
  useLayoutEffect(
    () => onReport(project, { name, isOffline, isLoading, isUnsent, isKept, hasFailed, asks }),
    [onReport, project, name, isOffline, isLoading, isUnsent, isKept, hasFailed, asks],
  );

  const view = (
    <>
      <div className="project">
        <Settings project={project} settings={settings} />
        <Members project={project} members={members} />
      </div>
      <Issues project={project} issues={issues} members={members} opened={opened} setOpened={setOpened} />
      <Notes {...notes} />
    </>
  );
  return (
    <>
      <a href={`#${project}`} aria-current={main !== null}>
        {name}
        {asks && <span className="dot asks" title="Needs your decision" aria-hidden="true" />}
        {isUnsent && <span className="dot unsent" title="Changes not sent yet" aria-hidden="true" />}
      </a>
      {main && createPortal(view, main)}
    </>
  );
}

/** The page could tell by itself that the user is not a member. It asks anyway, to show that Kvorum enforces this. */
export function ForeignProject({ project = "" }: { project: string | undefined }) {
  const { error } = useLive(project ? projectsOf(kv) : null, (projects) => projects.get(project), { key: project });
  return <Problem error={error} note="Ask a member to share this project with you." />;
}

function Settings({ project, settings }: { project: string; settings: EditorState<Project> }) {
  const { value, set, stored } = settings;
  const { name = "", goal = "" } = value ?? {};
  return (
    <div className="settings">
      <input
        className="name"
        aria-label="Project name"
        placeholder={value && "Untitled"}
        maxLength={60}
        readOnly={value === undefined}
        value={name}
        onChange={(event) => set({ name: event.target.value, goal })}
      />
      <input
        aria-label="Goal"
        placeholder={value && "Add a goal"}
        maxLength={200}
        readOnly={value === undefined}
        value={goal}
        onChange={(event) => set({ name, goal: event.target.value })}
      />
      {settings.status !== "saved" && <Unsent {...settings} />}
      {stored && <Conflicts document={stored} decide={(answers) => projectsOf(kv).decide(project, answers, stored)} />}
    </div>
  );
}

function Members({ project, members }: { project: string; members: string[] }) {
  const { write, isBusy, error } = useWrite();
  const others = members.length === 0 ? [] : USERS.filter((name) => !members.includes(name));
  const change = (path: string): void => write(() => post(`projects/${project}/members/${path}`));
  return (
    <>
      <div className="members">
        <span className="avatars" role="img" aria-label={`Members: ${members.join(", ")}`} title={members.join(", ")}>
          {members.map((name) => (
            <Avatar key={name} name={name} />
          ))}
        </span>
        {others.map((name) => (
          <button key={name} aria-disabled={isBusy} onClick={() => change(name)}>
            Share with {name}
          </button>
        ))}
        {members
          .filter((name) => name !== user)
          .map((name) => (
            <button key={name} className="quiet" aria-disabled={isBusy} onClick={() => change(`${name}/remove`)}>
              Remove {name}
            </button>
          ))}
      </div>
      <Problem error={error} headline="The members were not changed." note={error?.message} />
    </>
  );
}

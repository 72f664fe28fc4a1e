/** One project: its settings, which are saved while the user types, its members, its issues and its notes. */
import { useEditor, useListEditor, useLive, type EditorState } from "@kvorum/client/react";
import { createPortal } from "react-dom";
import { issuesOf, listOf, membersOf, projectsOf, USERS, type Project } from "../model.js";
import { Issues } from "./issues.js";
import { Notes } from "./notes.js";
import { Avatar, Conflicts, isOutage, Problem, Status, Unsent, useWrite } from "./parts.js";
import { kv, post, useRemembered } from "./session.js";

/**
 * A project's link, and its view in `main` if it is the current one. The editors of all projects stay open, so each has a copy on this
 * device, and its link can tell that changes are not sent yet.
 */
export function ProjectEntry({ project, main }: { project: string; main: Element | null }) {
  const settings = useEditor(projectsOf(kv), project);
  const issues = useListEditor(issuesOf(kv, project));
  const members = useRemembered(`members/${project}`, useLive(membersOf(kv, project), listOf).value) ?? [];
  const isOffline = isOutage(issues.error) || isOutage(settings.error);
  const isUnsent = settings.status === "unsaved" || issues.status === "unsaved";
  const isKept = settings.isKept && issues.isKept;
  const waiting = isKept ? "Changes not sent yet, kept on this device" : "Changes not saved yet";
  const isLoading = settings.status === "loading" || issues.status === "loading";
  const unsent = issues.error || settings.error ? waiting : "Saving…";
  const status = isUnsent ? unsent : isLoading ? "Loading…" : "Issues and settings are saved";
  const view = (
    <>
      <div className="project">
        <Settings project={project} settings={settings} />
        <Members project={project} members={members} />
      </div>
      <p className="summary">
        {isOffline && (
          <span>
            <strong role="alert">Kvorum cannot be reached.</strong> You can keep working.
          </span>
        )}
        <Status text={status} isGood={!isUnsent && !isLoading} />
      </p>
      <Issues project={project} issues={issues} members={members} />
      <Notes project={project} isOffline={isOffline} />
    </>
  );
  return (
    <>
      <a href={`#${project}`} aria-current={main !== null}>
        {settings.value === undefined ? "…" : settings.value.name.trim() || "Untitled"}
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
  return (
    <>
      <div className="members">
        <span className="avatars" role="img" aria-label={`Members: ${members.join(", ")}`} title={members.join(", ")}>
          {members.map((name) => (
            <Avatar key={name} name={name} />
          ))}
        </span>
        {others.map((name) => (
          <button key={name} disabled={isBusy} onClick={() => write(() => post(`projects/${project}/members/${name}`))}>
            Share with {name}
          </button>
        ))}
      </div>
      <Problem error={error} />
    </>
  );
}

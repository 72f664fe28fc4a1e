/** One project: its settings, which are saved while the user types, its members, its issues and its notes. */
import type { Kvorum } from "@kvorum/client";
import { useEditor, useLive } from "@kvorum/client/react";
import { listOf, membersOf, projectsOf, USERS } from "../model.js";
import { Issues } from "./issues.js";
import { Notes } from "./notes.js";
import { Avatar, Conflicts, Problem, Status, useWrite } from "./parts.js";
import { post, useRemembered } from "./session.js";

export interface ProjectProps {
  /** Undefined until the page has connected. */
  kv: Kvorum | undefined;
  project: string;
}

/** `error`: why the page has not connected yet. */
export function ProjectView({ kv, project, error }: ProjectProps & { error: Error | undefined }) {
  const members = useRemembered(`members/${project}`, useLive(kv && membersOf(kv, project), listOf).value) ?? [];
  return (
    <>
      <div className="project">
        <Settings kv={kv} project={project} />
        <Members project={project} members={members} />
      </div>
      <Issues kv={kv} project={project} members={members} connectError={error} />
      <Notes kv={kv} project={project} isOffline={error !== undefined} />
    </>
  );
}

/** The page could tell by itself that the user is not a member. It asks anyway, to show that Kvorum enforces this. */
export function ForeignProject(props: {
  kv: Kvorum | undefined;
  project: string | undefined;
  error: Error | undefined;
}) {
  const { kv, project = "" } = props;
  const source = kv && project !== "" ? projectsOf(kv) : undefined;
  const { error } = useLive(source, (projects) => projects.get(project), { key: project });
  if (props.error) return <Problem error={props.error} headline="The board is offline." />;
  return <Problem error={error} note="Ask a member to share this project with you." />;
}

function Settings({ kv, project }: ProjectProps) {
  const { value, set, status, error, stored, saveAgain, discard } = useEditor(kv && projectsOf(kv), project, {
    onUnsaved: (error, { name }) => alert(`Your last changes to “${name}” were not saved: ${error.message}`),
  });
  const remembered = useRemembered(`settings/${project}`, stored?.value);
  const { name = "", goal = "" } = value ?? remembered ?? {};
  return (
    <div className="settings">
      <div className="name">
        <input
          aria-label="Project name"
          placeholder="Untitled"
          maxLength={60}
          readOnly={value === undefined}
          value={name}
          onChange={(event) => set({ name: event.target.value, goal })}
        />
        {status === "unsaved" && <Status text={error ? "Not saved yet" : "Saving…"} />}
      </div>
      <input
        aria-label="Goal"
        placeholder={value && "Add a goal"}
        maxLength={200}
        readOnly={value === undefined}
        value={goal}
        onChange={(event) => set({ name, goal: event.target.value })}
      />
      {status !== "saved" && <Problem error={error} />}
      {error?.code === "outcome-unknown" && (
        <p className="choice">
          <button onClick={saveAgain}>Save my changes again</button>
          <button onClick={discard}>Discard them</button>
        </p>
      )}
      {kv && stored && (
        <Conflicts document={stored} decide={(answers) => projectsOf(kv).decide(project, answers, stored)} />
      )}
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

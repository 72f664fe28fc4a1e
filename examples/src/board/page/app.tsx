/** The frame of the page: the user's projects, and the one that the address names. It shows what it remembers until it has connected. */
import type { Kvorum } from "@kvorum/client";
import { useLive } from "@kvorum/client/react";
import { StrictMode, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";
import { listOf, projectsOf, projectsOfUser, USERS } from "../model.js";
import { Avatar, Problem, TitleForm, useWrite } from "./parts.js";
import { ForeignProject, ProjectView } from "./project.js";
import { connectPatiently, forget, post, user, useRemembered } from "./session.js";

const OTHER = USERS.find((name) => name !== user);

function onHashChange(notify: () => void): () => void {
  addEventListener("hashchange", notify);
  return () => removeEventListener("hashchange", notify);
}

function App({ kv, error }: { kv?: Kvorum; error?: Error }) {
  const projects = useRemembered("projects", useLive(kv && projectsOfUser(kv, user), listOf).value);
  const project = useSyncExternalStore(onHashChange, () => location.hash.slice(1)) || projects?.[0];
  return (
    <>
      <header>
        <h1>Board</h1>
        <form method="post" action={`/${OTHER}/sign-in`} target="_blank">
          <button>Open a tab as {OTHER}</button>
        </form>
        <strong>
          <Avatar name={user} /> {user}
        </strong>
        <form method="post" action="sign-out" onSubmit={() => forget(user)}>
          <button className="quiet">Sign out</button>
        </form>
      </header>
      <div className="frame">
        <nav aria-label="Projects">
          <div className="links">
            {projects?.map((each) => (
              <ProjectLink key={each} kv={kv} project={each} isCurrent={each === project} />
            ))}
          </div>
          <NewProject />
        </nav>
        <main key={project}>
          {project !== undefined && projects?.includes(project) ? (
            <ProjectView kv={kv} project={project} error={error} />
          ) : (
            <ForeignProject kv={kv} project={project} error={error} />
          )}
        </main>
        <Tips />
      </div>
    </>
  );
}

function ProjectLink({ kv, project, isCurrent }: { kv: Kvorum | undefined; project: string; isCurrent: boolean }) {
  const { value } = useLive(kv && projectsOf(kv), (projects) => projects.get(project), { key: project });
  const name = useRemembered(`name/${project}`, value?.value.name);
  return (
    <a href={`#${project}`} aria-current={isCurrent}>
      {name === undefined ? "…" : name.trim() || "Untitled"}
    </a>
  );
}

function NewProject() {
  const { write, isBusy, error } = useWrite();
  const create = (name: string, clear: () => void) =>
    write(async () => {
      location.hash = await post("projects", { name });
      clear();
    });
  return (
    <>
      <TitleForm label="New project" action="Create" maxLength={60} isBusy={isBusy} onSave={create} />
      <Problem error={error} />
    </>
  );
}

function Tips() {
  return (
    <aside>
      <p>
        <strong>Type together</strong> Open a tab as {OTHER}, and write in the same line of the notes. Go offline,
        reload, and keep typing.
      </p>
      <p>
        <strong>Make a conflict</strong> Click Rename on one issue in both tabs, then save a different title in each.
      </p>
      <p>
        <strong>Share a project</strong> Create one. Kvorum refuses it to {OTHER} until you share it.
      </p>
    </aside>
  );
}

const root = createRoot(document.querySelector("#app") as Element);
const render = (props: Parameters<typeof App>[0]): void =>
  root.render(
    <StrictMode>
      <App {...props} />
    </StrictMode>,
  );

document.title = `${user} · Board`;
// Browsers offer service workers only over HTTPS and on localhost.
void navigator.serviceWorker?.register("/offline.js").catch(console.warn);
render({});
render({ kv: await connectPatiently((error) => render({ error })) });

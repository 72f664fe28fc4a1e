/** The frame of the page: the user's projects, and the one that the address names. */
import { useLive } from "@kvorum/client/react";
import { StrictMode, useCallback, useState, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";
import { listOf, projectsOfUser, USERS } from "../model.js";
import "./input-guards.js";
import { Avatar, isOutage, Problem, TitleForm, useWrite } from "./parts.js";
import { ForeignProject, ProjectEntry } from "./project.js";
import { kv, post, user, useRemembered } from "./session.js";
import { SignOut } from "./sign-out.js";
import { Summary, type Report } from "./summary.js";
import { isRefused, Refused, useUnsentChanges } from "./unsent.js";

const OTHER = USERS.find((name) => name !== user);

function onHashChange(notify: () => void): () => void {
  addEventListener("hashchange", notify);
  return () => removeEventListener("hashchange", notify);
}

function App() {
  const { value, error } = useLive(projectsOfUser(kv, user), listOf);
  const projects = useRemembered("projects", value);
  const project = useSyncExternalStore(onHashChange, () => location.hash.slice(1)) || projects?.[0];
  const isMember = project !== undefined && projects?.includes(project);
  const [main, setMain] = useState<Element | null>(null);
  const [reports, setReports] = useState<Record<string, Report>>({});
  const onReport = useCallback((of: string, report: Report) => setReports((all) => ({ ...all, [of]: report })), []);
  const unsent = useUnsentChanges();
  const refused = unsent?.filter((change) => isRefused(change, projects)) ?? [];
  return (
    <>
      <header>
        <h1>Board</h1>
        <Summary
          reports={unsent && projects?.flatMap((each) => reports[each] ?? [])}
          unsent={unsent?.length ?? 0}
          refused={refused.length}
        />
        <form method="post" action={`/${OTHER}/sign-in`} target="_blank">
          <button>Open a tab as {OTHER}</button>
        </form>
        <strong>
          <Avatar name={user} /> {user}
        </strong>
        <SignOut />
      </header>
      {refused.length > 0 && <Refused changes={refused} />}
      <div className="frame">
        <nav aria-label="Projects">
          <div className="links">
            {projects?.map((each) => (
              <ProjectEntry key={each} project={each} main={each === project ? main : null} onReport={onReport} />
            ))}
          </div>
          <NewProject />
        </nav>
        {isMember ? (
          <main key="project" ref={setMain} />
        ) : (
          <main>
            {isOutage(error) ? (
              <Problem error={error} headline="The board is offline." />
            ) : (
              <ForeignProject project={project} />
            )}
          </main>
        )}
        <Tips />
      </div>
    </>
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
      <TitleForm id="project" label="New project" action="Create" maxLength={60} isBusy={isBusy} onSave={create} />
      <Problem error={error} headline="The project was not created." note={error?.message} />
    </>
  );
}

function Tips() {
  return (
    <aside>
      <p>
        <strong>Type together</strong> Open a tab as {OTHER}, and write in the same line of the notes.
      </p>
      <p>
        <strong>Work offline</strong> Go offline in the developer tools. Add, tick and delete issues, reload, and
        return.
      </p>
      <p>
        <strong>Make a conflict</strong> While one tab is offline, give an issue a different title in each.
      </p>
      <p>
        <strong>Share a project</strong> Create one. Kvorum refuses it to {OTHER} until you share it.
      </p>
    </aside>
  );
}

document.title = `${user} · Board`;
// Browsers offer service workers only over HTTPS and on localhost.
void navigator.serviceWorker?.register("/offline.js").catch(console.warn);
createRoot(document.querySelector("#app") as Element).render(
  <StrictMode>
    <App />
  </StrictMode>,
);

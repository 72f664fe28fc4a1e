/** Connects the page to Kvorum, and shows the board that the user has chosen. */
import { connect, type Kvorum } from "@kvorum/client";
import { render } from "preact";
import { useState } from "preact/hooks";
import { keyOf, TEAM, USERS } from "../model.js";
import { Issues } from "./issues.js";
import { NotePad } from "./notes.js";
import { Avatar, Problem } from "./parts.js";

/** The other user's list is offered too, to show that Kvorum refuses it. */
const BOARDS = [{ key: TEAM, name: "Team" }, ...USERS.map((user) => ({ key: keyOf(user), name: `${user}’s list` }))];

function App({ kv, user }: { kv: Kvorum; user: string }) {
  const [board, setBoard] = useState(TEAM);
  const other = USERS.find((name) => name !== user);
  return (
    <>
      <header>
        <h1>Board</h1>
        <nav aria-label="Boards">
          {BOARDS.map(({ key, name }) => (
            <button aria-current={key === board} onClick={() => setBoard(key)}>
              {name}
            </button>
          ))}
        </nav>
        <form method="post" action={`/${other}/sign-in`} target="_blank">
          <button>Open a tab as {other}</button>
        </form>
        <strong>
          <Avatar name={user} /> {user}
        </strong>
      </header>
      <aside>
        <p>
          <strong>Make a conflict</strong> Open a tab as {other}. Click Rename on the same issue in both tabs, then save
          a different title in each.
        </p>
        <p>
          <strong>Type together</strong> Put the tabs side by side and write in the notes. Changes to different lines
          merge.
        </p>
        <p>
          <strong>Open {other}’s list</strong> Kvorum refuses it: your grant covers only the team’s key and your own.
        </p>
      </aside>
      <main key={board}>
        <Issues kv={kv} board={board} user={user} />
        <NotePad kv={kv} board={board} />
      </main>
    </>
  );
}

/** The client calls this at first, and whenever the grant has expired. It retries after an error; "" means signed out. */
async function token(): Promise<string> {
  const response = await fetch("grant");
  if (response.status === 401) return "";
  if (!response.ok) throw new Error(`the board's server responded with ${response.status}`);
  return response.text();
}

const root = document.querySelector("#app") as Element;
try {
  const { user, urls } = (await (await fetch("session")).json()) as { user: string; urls: string[] };
  document.title = `${user} · Board`;
  // Conflicts show `name` as the writer.
  const kv = await connect(urls, { name: user, token });
  render(<App kv={kv} user={user} />, root);
} catch (error) {
  render(<Problem error={error as Error} />, root);
}

/**
 * The frame of every page: the bar at the top with the pages, alarms and search, and the foot with undo and the keys.
 */
import { useEffect } from "preact/hooks";
import { isStale } from "../data/live.js";
import { needsToken } from "../data/token.js";
import { pages, type Page } from "../pages/index.js";
import { Bar } from "./bar.js";
import { Foot } from "./foot.js";
import { KeyList, keyListOpen } from "./key-list.js";
import { useKeys } from "./keys.js";
import { LostNode } from "./lost-node.js";
import { go, link, route } from "./router.js";
import { SignIn } from "./sign-in.js";
import { undoLast } from "./undo.js";

export function Shell() {
  const page = pages.find(({ name }) => name === route.value.page) ?? (pages[0] as Page);
  useKeys([
    ...pages.map(({ name, title, letter }) => ({
      keys: `g ${letter}`,
      label: title.toLowerCase(),
      run: () => go(link(name)),
    })),
    { keys: "z", label: "undo", run: () => void undoLast() },
    { keys: "?", label: "all keys", shown: true, run: () => (keyListOpen.value = true) },
  ]);
  useEffect(() => {
    document.title = `${page.title} · Kvorum`;
  }, [page]);
  const Content = page.component;
  return (
    <>
      <a class="skip" href="#main" onClick={skip}>
        Skip to the content
      </a>
      <Bar current={page} />
      <main id="main" tabIndex={-1} class={isStale.value ? "stale" : undefined}>
        {isStale.value && <LostNode />}
        {needsToken.value ? <SignIn /> : <Content key={page.name} />}
      </main>
      <Foot />
      <KeyList />
    </>
  );
}

/** The address after the # is the page's, so that the link must not change it. */
function skip(event: Event): void {
  event.preventDefault();
  document.querySelector<HTMLElement>("#main")?.focus();
}

/** The bar with the chapters, and the chapter that the address names. */
import { Mark } from "@kvorum/console";
import type { Primitives } from "@kvorum/core";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { chapters, type ChapterId } from "../chapters/all.js";
import { ids, Lesson } from "./lesson.js";

const idInAddress = (): ChapterId => ids.find((id) => `#${id}` === location.hash) ?? "partition";

export function App({ primitives }: { readonly primitives: Primitives }) {
  const [current, setCurrent] = useState(idInAddress);
  const hasMoved = useRef(false);
  useLayoutEffect(() => {
    addEventListener("hashchange", () => {
      hasMoved.current = true;
      setCurrent(idInAddress());
    });
  }, []);
  useLayoutEffect(() => {
    document.title = `${chapters[current].name} · Kvorum playground`;
    if (!hasMoved.current) return;
    document.querySelector("h1")?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [current]);
  return (
    <>
      <header class="bar">
        <p class="brand">
          <Mark /> Kvorum <span>playground</span>
        </p>
        <nav aria-label="Chapters">
          {ids.map((id, at) => (
            <a key={id} href={`#${id}`} aria-current={id === current ? "page" : undefined}>
              {id === "free-play" ? (
                chapters[id].name
              ) : (
                <>
                  <span class="count">{at + 1}</span> <span class="title">{chapters[id].name}</span>
                </>
              )}
            </a>
          ))}
        </nav>
        <p class="right">Real nodes, running in this page</p>
      </header>
      <main>
        <Lesson key={current} id={current} primitives={primitives} />
      </main>
    </>
  );
}

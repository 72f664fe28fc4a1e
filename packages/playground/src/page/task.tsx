/** What has just happened in a chapter, and what the reader can do next. */
import { Icon } from "@kvorum/console";
import { useLayoutEffect, useRef } from "preact/hooks";
import { chapters, type ChapterId } from "../chapters/all.js";
import { ControlView } from "./controls.js";
import { useKeptFocus } from "./focus.js";
import type { Player } from "./player.js";

/** As in page.css. */
const ONE_COLUMN = "(max-width: 1020px)";

export function TaskView({ player, next }: { readonly player: Player; readonly next: ChapterId | undefined }) {
  const { chapter, isPaused } = player;
  const { isBusy } = chapter.cluster;
  // The next question waits until the last message of this one has arrived.
  const shown = useRef({ task: chapter.task(), isDone: false });
  if (!isBusy) shown.current = { task: chapter.task(), isDone: chapter.isDone };
  const { task, isDone } = shown.current;
  const box = useKeptFocus((section) => section.querySelector<HTMLElement>(".btn"));
  // In one column, the ring is below the task. Both should be on the screen when something begins.
  useLayoutEffect(() => {
    if (isBusy && matchMedia(ONE_COLUMN).matches) box.current?.scrollIntoView();
  }, [isBusy]);
  return (
    <section class="task" aria-label="Your task" ref={box}>
      <div role="status">
        {chapter.told !== "" && (
          <p class="told">
            <Icon shape={isBusy ? "moving" : "fine"} />
            <span>{chapter.told}</span>
          </p>
        )}
        {task.ask !== "" && !isBusy && <p class="ask">{task.ask}</p>}
      </div>
      <div class="controls">
        {task.controls.map((control, at) => (
          <ControlView key={at} of={control} isLocked={isBusy} />
        ))}
        {isDone && next !== undefined && (
          <a class="btn main next" href={`#${next}`}>
            Next: {chapters[next].name}
          </a>
        )}
        {isBusy && isPaused && <span class="dim">Paused. Continue with the buttons under the ring.</span>}
      </div>
    </section>
  );
}

/** One chapter on the page: its idea, its task and its figure, beside the running cluster. */
import type { Primitives } from "@kvorum/core";
import { useEffect, useReducer, useState } from "preact/hooks";
import { chapters, type ChapterId } from "../chapters/all.js";
import { sources } from "../chapters/sources.js";
import type { Followed } from "../cluster/traffic.js";
import { Disks } from "../figures/disks.js";
import { Figure } from "../figures/figure.js";
import { Act, Press } from "./controls.js";
import { Messages } from "./messages.js";
import { Player } from "./player.js";
import { Ring } from "./ring.js";
import { TaskView } from "./task.js";
import { Transport } from "./transport.js";

export const ids = Object.keys(chapters) as ChapterId[];

export function Lesson({ id, primitives }: { readonly id: ChapterId; readonly primitives: Primitives }) {
  const entry = chapters[id];
  const [player, setPlayer] = useState(() => new Player(new entry.Chapter(primitives)));
  const [selected, select] = useState<Followed>();
  const [failure, setFailure] = useState<string>();
  const [, redraw] = useReducer<number, void>((frames) => frames + 1, 0);
  const { chapter } = player;
  const { cluster } = chapter;

  const act = (change: () => void): void => {
    try {
      change();
    } catch (error) {
      player.isPaused = true;
      setFailure(String(error));
      reportError(error);
    }
    redraw();
  };
  const startOver = (nodes?: number): void => {
    const fresh = new Player(new entry.Chapter(primitives, nodes));
    fresh.isPaused = player.isPaused;
    fresh.speed = player.speed;
    setPlayer(fresh);
    select(undefined);
    setFailure(undefined);
  };
  useFrames(player, (realMs) => act(() => player.isPaused || player.play(realMs)));

  return (
    <Act.Provider value={act}>
      <div class="story">
        <header class="intro">
          <p class="eyebrow">
            {chapter.isEndless ? entry.name : `Chapter ${ids.indexOf(id) + 1} · ${entry.name}`}
            <Press class="small" onPress={() => startOver(cluster.world.shape.nodes)}>
              Start over
            </Press>
          </p>
          <h1 tabIndex={-1}>{entry.question}</h1>
          <p>{entry.idea}</p>
          {failure !== undefined && (
            <p class="trouble" role="alert">
              This is a bug, and the cluster was paused. Start over to continue. {failure}
            </p>
          )}
        </header>
        {!chapter.isEndless && <TaskView player={player} next={ids[ids.indexOf(id) + 1]} />}
        <div class="figure">
          <Figure chapter={chapter} startOver={startOver} />
        </div>
        <footer class="ran">
          <h2>The code that runs here</h2>
          <ul>
            {Object.entries(sources[id]).map(([path, job]) => (
              <li key={path}>
                <a class="mono" href={`source/${path}.txt`} target="_blank">
                  {path}
                </a>{" "}
                {job}
              </li>
            ))}
          </ul>
          <p>
            These nodes are Kvorum's own code. Only their clocks, disks and network are simulated, and nothing leaves
            this page. Hash of all events so far: <code id="digest">{cluster.world.digest.value}</code>
          </p>
        </footer>
      </div>
      <div class="stage">
        <section class="scene" aria-label="The cluster">
          <Ring chapter={chapter} selected={selected} />
          <Transport player={player} />
        </section>
        {chapter.showsDisks && <Disks of={cluster} />}
        <Messages chapter={chapter} selected={selected} onSelect={select} />
      </div>
    </Act.Provider>
  );
}

/** Calls `onFrame` before each of the browser's frames while the player runs, with the time since the last. */
function useFrames(player: Player, onFrame: (realMs: number) => void): void {
  const isOn = player.hasWork && !player.isPaused;
  useEffect(() => {
    if (!isOn) return undefined;
    let lastMs: number | undefined;
    let request = requestAnimationFrame(function frame(nowMs) {
      request = requestAnimationFrame(frame);
      onFrame(nowMs - (lastMs ?? nowMs));
      lastMs = nowMs;
    });
    return () => cancelAnimationFrame(request);
  }, [isOn, player]);
}

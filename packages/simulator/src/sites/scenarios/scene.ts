/** The stage of a directed scenario with linked sites, named a, b, c and so on. They share the bucket `carts` once they are linked. */
import { WIDE, type LinkMessage } from "@kvorum/core";
import type { Violation } from "../../run/result.js";
import type { RunOptions } from "../../run/runner.js";
import type { SceneOptions } from "../../scenarios/scene.js";
import { calmShape, type WorldShape } from "../../world/shape.js";
import { healSites, judgeSites, linkProblems } from "../check/end.js";
import { SiteClient } from "../client.js";
import { answerOf, sleep, until, type Routine } from "../../workload/routines.js";
import type { Line } from "../line.js";
import { LinkOperator } from "../link-operator.js";
import { LinkedWorld } from "../linked-world.js";
import type { Site } from "../site.js";

export interface LinkedScenario {
  /** One sentence: what must hold. */
  readonly name: string;
  /** Default: two sites of one member. */
  readonly sites?: readonly Partial<WorldShape>[];
  readonly keepDeletesMs?: number;
  /** After this time it has waited in vain. */
  readonly playMs?: number;
  readonly play: (scene: LinkedScene, ...sites: Site[]) => Routine;
}

export const KEY = "carts/k";
const PLAY_MS = 200_000;
const REST_MS = 20_000;
const DELAY_MS = 20;

export class LinkedScene extends LinkOperator {
  at(site: Site, via?: string): SiteClient {
    return new SiteClient(this.world, site, via === undefined ? {} : { via });
  }

  /** Links two sites, and waits until they are in sync. Calls reach the member `entry`. */
  *join(caller: Site, host: Site, { merge = false, entry = "n1", narrowing = WIDE } = {}): Routine<Line> {
    const line = this.world.addLine(caller, host, DELAY_MS);
    line.entry = entry;
    line.narrowing = narrowing;
    yield* this.link(line, merge);
    yield* this.wait(line);
    return line;
  }

  *untilSent(line: Line, site: Site, kind: LinkMessage["kind"]): Routine {
    yield* answerOf<void>((done) =>
      line.listeners.add(function hear(message, from) {
        if (from === site && message.kind === kind && line.listeners.delete(hear)) done();
      }),
    );
  }

  /** Waits for a condition, which must hold in time. */
  *within(limitMs: number, what: string, holds: () => boolean): Routine {
    const { timeline, ledger } = this.world;
    for (const endMs = timeline.nowMs + limitMs; !holds(); yield* sleep(Math.min(500, limitMs / 10)))
      if (timeline.nowMs >= endMs)
        return ledger.report(
          "links-keep-pace",
          `${what}: not within ${limitMs} ms. ${linkProblems(this.world).join("; ")}`,
        );
  }

  *untilReaped(site: Site): Routine {
    yield* until(() => site.copiesOf(KEY).length === 0);
  }

  *restart(site: Site, member = "n1"): Routine {
    site.crash(member, "power");
    site.start(member);
    yield* until(() => site.settled);
  }
}

export function playLinked(
  scenario: LinkedScenario,
  seed: number,
  options: RunOptions & Pick<SceneOptions, "excused">,
): readonly Violation[] {
  const { sites: shapes = [{}, {}], keepDeletesMs = 500, playMs = PLAY_MS } = scenario;
  const world = new LinkedWorld(seed, options);
  const { timeline, ledger } = world;
  const sites = shapes.map((shape, at) =>
    world.addSite("abcdefg".charAt(at), { ...calmShape, nodes: 1, gossipIntervalMs: 500, ...shape }),
  );
  timeline.until(() => sites.every(({ settled }) => settled), PLAY_MS, 100);
  const isOver = world.begin(scenario.play(new LinkedScene(world, ["carts"], keepDeletesMs), ...sites));
  if (!timeline.until(isOver, playMs, 100))
    ledger.report("comes-to-rest", `the scenario waits in vain. ${linkProblems(world).join("; ")}`);
  healSites(world);
  judgeSites(world, REST_MS);
  options.excused?.add(ledger.excused);
  return ledger.list;
}

/** Finds and scans that enter at one member of a healthy cluster must not always ask the same others. */
import type { Message, Node } from "@kvorum/core";
import type { RunSummary } from "../run/result.js";
import { Tally } from "../tally.js";
import { callerAt } from "./callers.js";
import { fillBuckets, requestKinds } from "./requests.js";
import { Stage, type SlowOptions } from "./stage.js";

const REQUESTS = 60;
const PAUSE_MS = 50;
/** Each member that can serve a page must be asked for this share of them. An even spread gives it a half or more. */
const SHARE_MIN = 1 / 6;

export function runSpread(seed: number, options: SlowOptions): Promise<RunSummary> {
  const stage = new Stage(seed, options);
  const { world } = stage;
  const entrance = `n${1 + stage.rng.below(world.shape.nodes)}`;

  /** Who could answer this question of a page. The first page of a scan needs only the first partitions. */
  const ableFor = (message: Message): readonly string[] => {
    if (message.kind !== "range") return message.kind === "candidates" ? world.names : [];
    return message.parts.flatMap(({ partition }) => (world.node(entrance) as Node).placement(partition).all);
  };

  return stage.play(async () => {
    await fillBuckets(stage);
    const { kv } = callerAt(world, entrance);
    for (const { name, send } of requestKinds.filter((kind) => ["find", "scan"].includes(kind.name))) {
      const asked = new Tally<string>();
      const able = new Set<string>();
      const unlisten = stage.wire.on(({ from, to, message }) => {
        const members = from === entrance ? ableFor(message) : [];
        if (members.length > 0) asked.mark(to);
        for (const member of members) if (member !== entrance) able.add(member);
      });
      for (let left = REQUESTS; left > 0; left--) await Promise.all([send(kv, [""]), stage.sleep(PAUSE_MS)]);
      unlisten();
      const counts = [...able].sort().map((member) => [member, asked.counts.get(member) ?? 0] as const);
      const told = `${REQUESTS} ${name}s at ${entrance} have asked ${counts.map(([member, times]) => `${member} ${times} times`).join(", ")}`;
      stage.tell(told);
      if (counts.length === 0 || counts.some(([, times]) => times < REQUESTS * SHARE_MIN))
        stage.violations.report("finds-and-scans-spread", told);
    }
  });
}

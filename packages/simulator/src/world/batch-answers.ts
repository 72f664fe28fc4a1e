/** Reports each value that a batch has stored as an acknowledged put, for faults to aim at and for checkers. */
import { decodeRecord, majority, type ClientPuts, type KeyId, type Link, type Node } from "@kvorum/core";
import type { Chronicle } from "./chronicle.js";
import type { Disk } from "./disk.js";

const NOTHING = new Uint8Array(0);

export interface BatchAnswers {
  readonly chronicle: Chronicle;
  readonly disk: Disk;
  readonly node: Node;
  /** The N of the cluster. */
  readonly replicas: number;
  /** Whether the member still runs. A fault that was aimed at the report of one value may end all members before that of the next one. */
  readonly isRunning: () => boolean;
}

/** Returns the link for the answer to a batch that is about to be received. */
export function reporting(batch: ClientPuts, link: Link, about: BatchAnswers): Link {
  const needed = batch.entries.map(({ key }) => neededFor(keyIn(batch, key, about.node), about));
  return {
    hello: link.hello,
    hangup: link.hangup,
    reply: (requestId, reply) => {
      link.reply(requestId, reply);
      if (reply.kind !== "client-puts-said") return;
      for (const [at, { key, value }] of batch.entries.entries()) {
        if (!about.isRunning()) return;
        if (reply.results[at] !== "stored") continue;
        report(keyIn(batch, key, about.node), value, needed[at] as number, link.hello.name, about);
      }
    },
  };
}

function keyIn({ bucket }: ClientPuts, name: Uint8Array, node: Node): KeyId {
  return node.keyOf(bucket, node.states.primitives.text.decode(name, 0, name.length));
}

function neededFor({ partition }: KeyId, { node, replicas }: BatchAnswers): number {
  return majority(Math.min(node.placement(partition).all.length, replicas));
}

/** The answer to a batch has no contexts. So the context is taken from the state, which contains only this write if no other one has followed. */
function report(key: KeyId, value: Uint8Array, neededBefore: number, to: string, about: BatchAnswers): void {
  const { chronicle, disk, node } = about;
  const { primitives } = node.states;
  const bytes = disk.visible.get({ partition: key.partition, hash: key.hash, key: key.id });
  const record = bytes && decodeRecord(primitives, key.hash, bytes);
  const state = record && node.states.decode(record.body);
  if (state?.siblings.length !== 1) return;
  const context = node.states.sealContextOf(key, state);
  // The owners may have changed since, and the answer does not say how many were needed.
  const needed = Math.min(neededBefore, neededFor(key, about));
  const command = { kind: "put", id: key.id, value, contentType: "", context: NOTHING, w: undefined, hops: 0 } as const;
  const message = { ...command, sloppy: false, ifAbsent: false, operation: undefined };
  chronicle.tell({ kind: "acknowledged", node: node.self, to, message, needed, received: needed, context });
}

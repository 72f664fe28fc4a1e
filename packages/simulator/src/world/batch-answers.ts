/** Reports each value that a batch has stored as an acknowledged put, for faults to aim at and for checkers. */
import { assert, type ClientPuts, type Link, type Node } from "@kvorum/core";
import type { Chronicle } from "./chronicle.js";

const NOTHING = new Uint8Array(0);

export interface BatchAnswers {
  readonly chronicle: Chronicle;
  readonly node: Node;
  /** Whether the member still runs. A fault that was aimed at the report of one value may end all members before that of the next one. */
  readonly isRunning: () => boolean;
}

/** Returns the link for the answer to a batch that is about to be received. The batch must ask for receipts. */
export function reporting(
  { bucket, entries }: ClientPuts,
  link: Link,
  { chronicle, node, isRunning }: BatchAnswers,
): Link {
  return {
    hello: link.hello,
    hangup: link.hangup,
    reply: (requestId, reply) => {
      link.reply(requestId, reply);
      if (reply.kind !== "client-puts-said") return;
      const stored = entries.filter((_, at) => reply.results[at] === "stored");
      for (const [at, { key, value }] of stored.entries()) {
        const receipt = reply.receipts[at];
        assert(receipt !== undefined, "each stored value has a receipt");
        if (!isRunning()) return;
        const { id } = node.keyOf(bucket, node.states.primitives.text.decode(key, 0, key.length));
        const command = { kind: "put", id, value, contentType: "", context: NOTHING, w: undefined, hops: 0 } as const;
        const message = { ...command, sloppy: false, ifAbsent: false, operation: undefined };
        chronicle.tell({
          kind: "acknowledged",
          node: node.self,
          to: link.hello.name,
          message,
          ...receipt,
          received: receipt.needed,
        });
      }
    },
  };
}

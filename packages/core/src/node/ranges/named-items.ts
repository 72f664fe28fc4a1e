/**
 * Reads the possible matches of an index query in a batch, with one message to each member (I1390). This works like a
 * range query over an explicit list of items, and has the same rule: a value is accepted if a quorum of its owners
 * agrees on it. Each item for which no quorum agrees in time is left to the caller, which reads it individually.
 */
import { compareBytes } from "../../base/bytes.js";
import { hashOfId, isRegister } from "../../base/key-id.js";
import { repeat } from "../../base/repeat.js";
import { groupAt, idAt, partitionOfGroup, positionOf, spanOfPart } from "../../ordering/item-positions.js";
import { mergePages } from "../../ordering/owner-page.js";
import { idProblem } from "../rpc/message-check.js";
import type { Item } from "./item.js";
import { PageCalls, type ItemsAsked } from "./page-calls.js";
import type { PageRead } from "./page-read.js";
import { agreedItem, type WalkParts } from "./walk.js";

/**
 * The possible matches of an index query are read in batches. This limits the size of a member's response to a batch
 * while the client's page is still empty, and the items' size is therefore unknown. Members return items in the order
 * of their key hashes, not in that of the index, so most of a larger response might not belong on the page.
 */
const FIRST_ANSWER_BYTES_MAX = 1024 * 1024;

/**
 * Reads the items with these `ids` in a batch. `done` gets them in the same order, with undefined for each item that
 * must be read individually. `prefers` says which members to ask first: those that have just responded for this page,
 * so that an unresponsive member delays the page only once.
 */
export function readNamed(
  parts: WalkParts,
  read: PageRead,
  ids: readonly Uint8Array[],
  prefers: (member: string) => boolean,
  done: (items: readonly (Item | undefined)[]) => void,
): void {
  const { environment, deadlines } = parts;
  const { primitives, identity, clock } = environment;
  const { prefix } = read.order;
  const named = ids
    .flatMap((id, place) => (idProblem(primitives, id) === undefined ? [{ id, place }] : []))
    .map(({ id, place }) => ({ place, position: positionOf(hashOfId(primitives, id), id) }))
    .sort((a, b) => compareBytes(a.position, b.position));
  const byPartition = new Map<number, Uint8Array[]>();
  for (const { position } of named) {
    const partition = partitionOfGroup(groupAt(position), identity.partitions);
    if (!byPartition.has(partition)) byPartition.set(partition, []);
    byPartition.get(partition)?.push(idAt(position));
  }
  const partitions = [...byPartition.keys()];
  const items: (Item | undefined)[] = [];
  if (partitions.length === 0) return done(items);

  const span = spanOfPart(0, 1);
  const bytesMax = Math.min(read.wantedBytes, read.count === 0 ? FIRST_ANSWER_BYTES_MAX : Infinity);
  const ask: ItemsAsked = { kind: "items", ...span, limit: named.length, prefix, bytesMax, ids: byPartition };
  const calls = new PageCalls(parts, read, { ask, prefers }, partitions);
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    timer.cancel();
    calls.end();
    done(items);
  };
  // The items were requested together, with one message to each member. Wait for those responses only for a part of the
  // time that the client's query has left. Items that have not arrived by then are read individually, from all their
  // owners at once, and those reads need the rest of the time.
  const timer = deadlines.at(clock.monotonicMs() + read.patienceMs, end);
  let index = 0;
  let next = 0;
  calls.start();
  repeat((again) =>
    calls.take(index, (outcome) => {
      const pages = outcome.ok && outcome.value !== "moved" ? outcome.value : [];
      const entries = pages.length === 0 ? [] : mergePages(span, pages, isRegister(prefix)).candidates;
      for (const entry of entries)
        for (let each; (each = named[next]) !== undefined; next++) {
          const order = compareBytes(each.position, entry.position);
          if (order > 0) break;
          if (order === 0) items[each.place] = agreedItem(parts, read, entry, pages.length) ?? undefined;
        }
      if (++index < partitions.length) again();
      else end();
    }),
  );
}

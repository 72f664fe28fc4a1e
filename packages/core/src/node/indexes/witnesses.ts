/**
 * Collects the possible matches for a strongly consistent query of a *local* index, which covers the items of a single
 * key. It asks that key's owners in such a way that no matching item can be missing (I575).
 *
 * An arbitrary majority would not be enough. Of two owners, one may have missed an item, while on the other, a proposed
 * write that is never chosen has removed the item's index entry. So either a majority of the owners has identical
 * records for the key, or all owners must respond.
 */
import { majorityOf } from "../../consensus/majorities.js";
import { partitionOfGroup } from "../../ordering/item-positions.js";
import { STABLE } from "../../ring/assignment.js";
import type { AskCandidates, CandidatesSaid, Message } from "../../wire/messages.js";
import type { PageRead } from "../ranges/page-read.js";
import type { NoReply } from "../rpc/calls.js";
import type { CoverParts } from "./cover.js";

/**
 * The maximum number of attempts to collect the matches for a strongly consistent query of one key's items. If not all
 * owners respond, an attempt succeeds only if a majority has identical records, because owners that differ may each
 * lack a matching item. Trying again helps while one of three owners is down: a write that has so far reached only one
 * of the other two makes them differ for a moment.
 */
const ATTEMPTS = 4;

/**
 * For a strongly consistent query of a local index, which covers the items of a single key, asks that key's owners for
 * the possible matches in their indexes. `done` gets responses that together include every item that matches the query,
 * or undefined if the owners cannot guarantee that right now.
 */
export function askWitnesses(
  parts: CoverParts,
  read: PageRead,
  ask: AskCandidates & { readonly group: number },
  done: (answers: readonly CandidatesSaid[] | undefined) => void,
  attempts = ATTEMPTS,
): void {
  const { environment, deadlines, placements, membership, peers, own } = parts;
  const { self, clock, identity } = environment;
  const { phase, epoch, reads, named } = placements.of(partitionOfGroup(ask.group, identity.partitions));
  const needed = majorityOf(named.reads);
  const asked = reads.filter((name) => name === self || membership.seemsAlive(name));
  if (phase !== STABLE || asked.length < needed) return done(undefined);
  const answers: CandidatesSaid[] = [];
  const requestIds: number[] = [];
  let waiting = asked.length;
  let isOver = false;
  const end = (found?: readonly CandidatesSaid[]): void => {
    isOver = true;
    timer.cancel();
    for (const requestId of requestIds) peers.abandon(requestId);
    const mayAgreeSoon = found === undefined && waiting === 0 && answers.length >= needed;
    if (mayAgreeSoon && attempts > 1) askWitnesses(parts, read, ask, done, attempts - 1);
    else done(found);
  };
  let timer = deadlines.at(read.deadlineAtMs, () => end());
  const hear = (reply: Message | NoReply): void => {
    if (isOver) return;
    waiting--;
    if (reply.kind === "candidates-said" && reply.witness?.epoch === epoch) {
      const { sum } = reply.witness;
      answers.push(reply);
      const agreeing = answers.filter(({ witness }) => sum !== undefined && witness?.sum === sum);
      // `sum` is an owner's Merkle hash of the range of keys that contains the queried key's items. Once a majority of
      // the owners has the same hash, and so identical records, use only their matches for the index query. An owner
      // that differs from them may return many items whose deletes it has missed, and each would have to be read
      // (I1106).
      if (agreeing.length >= needed) return end(agreeing);
      if (answers.length === named.reads.length) return end(answers);
    }
    if (waiting === 0) return end();
    if (asked.length - waiting !== needed) return;
    timer.cancel();
    timer = deadlines.at(clock.monotonicMs() + read.patienceMs, () => end());
  };
  for (const member of asked) {
    if (member === self) own.handle(ask, hear);
    else requestIds.push(peers.ask(member, ask, read.leftMs, hear));
  }
}

/**
 * Collects a key's history from all members: its overwritten values, and the conflicting values that writes have
 * discarded (decision 56). Each member keeps only what was replaced on it, so former owners and fallbacks are asked
 * too.
 */
import type { TextCodec } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import { all, type Task } from "../../base/task.js";
import { decodeDiscards } from "../../merging/write/discard-codec.js";
import { formatDot } from "../../versions/actor.js";
import { compareAge, type Sibling } from "../../versions/sibling.js";
import { stateOfPast } from "../../versions/reading/past-versions.js";
import { PAST_KINDS, type PastKind } from "../../wire/history-messages.js";
import type { PastVersion, Reply, ValueHistory } from "../api/api.js";
import type { Placements } from "../membership/placement/placements.js";
import { historyCheckOf } from "../replica/overwritten-values.js";
import type { Purges } from "../replica/purges.js";
import type { States } from "../replica/states.js";
import type { ReplicaService } from "../requests/replica-service.js";
import { askMembers, reachable, type Members } from "./ask-members.js";
import type { PurgeSpread } from "./purge-spread.js";
import type { AdminRequests } from "./requests.js";

export interface MembersHistoryOptions extends Members {
  readonly placements: Placements;
  readonly requests: AdminRequests;
  readonly states: States;
  readonly replicaService: ReplicaService;
  readonly purges: Purges;
  readonly purgeSpread: PurgeSpread;
}

interface Kept {
  readonly kind: PastKind;
  readonly version: Sibling;
}

export class MembersHistory implements ValueHistory {
  readonly #options: MembersHistoryOptions;

  constructor(options: MembersHistoryOptions) {
    this.#options = options;
  }

  read(id: Uint8Array, timeoutMs: number, reply: Reply<readonly PastVersion[]>): void {
    this.#options.requests.run(this.#read(id, timeoutMs), reply);
  }

  *#read(id: Uint8Array, timeoutMs: number): Task<Outcome<readonly PastVersion[]>> {
    const { environment, purges, purgeSpread } = this.#options;
    const { text } = environment.primitives;
    // A member that has missed a purge still has the values, so they are left out here.
    const gathering = PAST_KINDS.map((kind) => this.#gather(id, kind, timeoutMs));
    const found = yield* all<Kept[] | void>([purgeSpread.catchUp(timeoutMs), ...gathering]);
    const purgedUpTo = purges.stampOf(id);
    const kept = found.flatMap((each) => each ?? []).filter(({ version }) => version.stamp > purgedUpTo);
    kept.sort((a, b) => compareAge(b.version, a.version));
    const pastOf = ({ kind, version }: Kept): PastVersion[] =>
      kind === "discarded" ? candidatesIn(version, text) : [{ ...version, name: formatDot(version.dot) }];
    return ok(kept.flatMap(pastOf));
  }

  *#gather(id: Uint8Array, kind: PastKind, timeoutMs: number): Task<Kept[]> {
    const { placements, states, replicaService } = this.#options;
    const { hash } = placements.keyOf(id);
    const message = { kind: "history", of: kind, hash, check: historyCheckOf(states, id) } as const;
    const replies = yield* askMembers(this.#options, reachable(this.#options), message, timeoutMs, (answer) =>
      replicaService.handle(message, answer),
    );
    const versions = [...replies.values()].flatMap((said) => {
      const body = said.kind === "fetched" ? said.body : undefined;
      return (body && states.receive(body)?.state.siblings) ?? [];
    });
    return stateOfPast(versions).siblings.map((version) => ({ kind, version }));
  }
}

function candidatesIn(write: Sibling, text: TextCodec): PastVersion[] {
  const { writer: by, ...origin } = write.origin;
  return decodeDiscards(write.value, text).map((discard, at) => ({
    ...write,
    name: `${formatDot(write.dot)}/${at + 1}`,
    value: discard.value ?? new Uint8Array(),
    contentType: "application/json",
    stamp: discard.stamp,
    origin: discard.writer === undefined ? origin : { ...origin, writer: discard.writer },
    discard: { ...discard, byStamp: write.stamp, by },
  }));
}

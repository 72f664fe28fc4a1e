/**
 * The overwritten values and discarded candidates of a key, from all members (decision 56). Each member has what it replaced itself. Former owners and
 * fallbacks are asked too.
 */
import type { TextCodec } from "../../base/bytes.js";
import { ok } from "../../base/failure.js";
import { decodeDiscards } from "../../merging/discard-codec.js";
import { formatDot } from "../../versions/actor.js";
import { compareAge, type Sibling } from "../../versions/sibling.js";
import { stateOfPast } from "../../versions/reading/past-versions.js";
import type { Message } from "../../wire/messages.js";
import type { PastVersion, Reply, ValueHistory } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import { PAST_KINDS, pastQuestion, type PastKind } from "../replica/past-question.js";
import type { States } from "../replica/states.js";
import type { ReplicaService } from "../requests/replica-service.js";
import type { Peers } from "../rpc/peers.js";

export interface MembersHistoryOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly states: States;
  readonly replicaService: ReplicaService;
}

export class MembersHistory implements ValueHistory {
  readonly #options: MembersHistoryOptions;

  constructor(options: MembersHistoryOptions) {
    this.#options = options;
  }

  read(id: Uint8Array, timeoutMs: number, reply: Reply<readonly PastVersion[]>): void {
    const { text } = this.#options.environment.primitives;
    const kept: { readonly kind: PastKind; readonly version: Sibling }[] = [];
    let awaited = PAST_KINDS.length;
    for (const kind of PAST_KINDS) {
      this.#gather(id, kind, timeoutMs, (versions) => {
        kept.push(...versions.map((version) => ({ kind, version })));
        if (--awaited > 0) return;
        kept.sort((a, b) => compareAge(b.version, a.version));
        const pastOf = ({ kind: its, version }: (typeof kept)[number]): PastVersion[] =>
          its === "discarded" ? candidatesIn(version, text) : [{ ...version, name: formatDot(version.dot) }];
        reply(ok(kept.flatMap(pastOf)));
      });
    }
  }

  #gather(id: Uint8Array, kind: PastKind, timeoutMs: number, done: (versions: readonly Sibling[]) => void): void {
    const { environment, peers, membership, placements, states, replicaService } = this.#options;
    const { self, clock } = environment;
    const names = membership.memberTable.members().map(({ name }) => name);
    const reachable = names.filter((name) => name === self || membership.seemsAlive(name));
    const message = { kind: "peek", id: pastQuestion(states, placements.keyOf(id), kind) } as const;
    const answerSelf = (answer: (reply: Message) => void): void => replicaService.handle(message, answer);
    peers.gather(reachable, message, clock.monotonicMs() + timeoutMs, answerSelf, (replies) => {
      const versions: Sibling[] = [];
      for (const said of replies.values()) {
        const body = said.kind === "fetched" ? said.body : undefined;
        versions.push(...((body && states.receive(body)?.state.siblings) ?? []));
      }
      done(stateOfPast(versions).siblings);
    });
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

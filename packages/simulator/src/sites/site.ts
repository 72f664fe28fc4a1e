/** One cluster among several on a common timeline. */
import { decodeRecord, decodeState, Reader } from "@kvorum/core";
import type { KeyState, LinkView, LocalRecord, Node, Outcome, RecordKey, Reply } from "@kvorum/core";
import { SimulatedWorld, type WorldOptions } from "../world/simulated-world.js";
import { idOfName, nameOfId } from "./buckets.js";
import { sleep, until, type Routine } from "../workload/routines.js";

export interface Copy extends LocalRecord {
  readonly key: string;
  readonly state: KeyState;
}

const ASK_AGAIN_MS = 300;

export class Site extends SimulatedWorld {
  readonly #picks = this.rng("picks");

  constructor(
    readonly name: string,
    options: WorldOptions,
  ) {
    super(options);
  }

  get nodes(): Node[] {
    return this.standing.flatMap((member) => this.node(member) ?? []);
  }

  /** A member that is up, as a balancer would choose it. */
  anyMember(among = this.standing): string | undefined {
    const nodes = this.nodes.filter(({ self }) => among.includes(self));
    return nodes.length === 0 ? undefined : this.#picks.pick(nodes).self;
  }

  /** What each member says about the link to another site, which has that site's name. */
  viewsOf(other: Site): (LinkView & { readonly node: Node })[] {
    return this.nodes.flatMap((node) =>
      node.links.list().flatMap((view) => (view.name === other.name ? { ...view, node } : [])),
    );
  }

  /** Undefined if the member died before it answered. */
  *ask<T>(question: (node: Node, reply: Reply<T>) => void): Routine<Outcome<T> | undefined> {
    yield* until(() => this.nodes.length > 0);
    const { node, process } = this.member(this.anyMember() as string);
    let outcome: Outcome<T> | undefined;
    process?.run(() => question(node as Node, (answer) => (outcome = answer)));
    yield* until(() => outcome !== undefined || process?.alive !== true);
    if (outcome?.ok === false) this.chronicle.fault("refusal", "operator", outcome.failure.detail);
    return outcome;
  }

  /** Asks until it succeeds, and returns true; or until it fails with the code `unless`. */
  *insist<T>(question: (node: Node, reply: Reply<T>) => void, unless?: string): Routine<boolean> {
    for (;;) {
      const outcome = yield* this.ask(question);
      if (outcome !== undefined && (outcome.ok || outcome.failure.code === unless)) return outcome.ok;
      yield* sleep(ASK_AGAIN_MS);
    }
  }

  ownersOf(key: string): readonly string[] {
    return this.nodes[0]?.placement(this.keyOfId(idOfName(this.primitives, key)).partition).all ?? [];
  }

  /** The flushed records of a key. */
  copiesOf(key: string, members = this.standing): Copy[] {
    const { partition, hash, id } = this.keyOfId(idOfName(this.primitives, key));
    const place = { partition, hash, key: id };
    return members.flatMap((member) => this.decode(place, this.member(member).disk.proven.get(place)) ?? []);
  }

  /** Undefined if the record is damaged, or not of a linked bucket. */
  decode(place: RecordKey, bytes: Uint8Array | undefined): Copy | undefined {
    if (bytes === undefined || place.partition >= this.shape.partitions) return undefined;
    const key = nameOfId(this.primitives, place.key);
    if (key === undefined) return undefined;
    const record = decodeRecord(this.primitives, place.hash, bytes);
    return record && { ...record, key, state: decodeState(new Reader(this.primitives.text, record.body)) };
  }
}

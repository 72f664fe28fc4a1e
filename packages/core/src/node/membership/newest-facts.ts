/**
 * Facts that any member may publish under the same key. Each value has a timestamp and a JSON text, and the newest one
 * is in effect. Links and subscriptions are configured in this way.
 */
import { compareBytes, equalBytes, Writer } from "../../base/bytes.js";
import { fail, ok } from "../../base/failure.js";
import { NO_STAMP, type Stamp } from "../../base/hlc.js";
import type { Reply } from "../api/api.js";
import type { FactStore } from "./facts/fact-store.js";
import { FACT_VERSION, factProblem } from "./facts/facts.js";

export interface NewestFactsOptions<Fact> {
  readonly facts: FactStore;
  readonly stamp: (floor: Stamp) => Stamp;
  readonly prefix: string;
  /** What the facts describe, for errors, such as "the link". */
  readonly subject: string;
  /** Returns undefined for a value that is invalid, or in the format of a later release. */
  readonly read: (key: string, value: Uint8Array) => Fact | undefined;
  /** Called for each value that is newer than all earlier ones of its key, also from the constructor. */
  readonly apply: (fact: Fact) => void;
}

export class NewestFacts<Fact extends { readonly stamp: Stamp }> {
  readonly #newest = new Map<string, { readonly stamp: Stamp; readonly value: Uint8Array }>();

  constructor(readonly options: NewestFactsOptions<Fact>) {
    const { facts, prefix } = options;
    for (const { key, value } of facts.entries(prefix)) this.#learn(key, value);
    facts.watch(prefix, ({ key, value }) => this.#heard(key, value), { isUrgent: true });
  }

  /** Publishes `content` under the prefix followed by `name`, and calls `reply` when it is on this member's disk. */
  publish(name: string, content: unknown, reply: Reply<true>, version = FACT_VERSION): void {
    const { facts, stamp, prefix, subject } = this.options;
    const { primitives } = facts.options;
    const key = prefix + name;
    const writer = new Writer(primitives.text);
    writer.u8(version);
    writer.uvarint(stamp(this.#newest.get(key)?.stamp ?? NO_STAMP));
    writer.string(JSON.stringify(content));
    const value = writer.take();
    const problem = factProblem(primitives, key, value);
    if (problem !== undefined) return reply(fail("too-large", `${subject} can't be stored: ${problem}`));
    facts.publish(key, value, (error) => {
      if (error !== undefined)
        return reply(
          fail("storage-failed", `this member could not write ${subject} to its disk; ask another`, "unknown"),
        );
      this.#learn(key, value);
      reply(ok(true));
    });
  }

  /**
   * Handles a gossiped change of a fact. If no member publishes the newest known value any more, this member publishes
   * it. That happens when the fact's author was started from an old copy of its data directory (I80).
   */
  #heard(key: string, value: Uint8Array | undefined): void {
    const { facts } = this.options;
    if (value !== undefined) this.#learn(key, value);
    const known = this.#newest.get(key)?.value;
    if (known !== undefined && !facts.gossip.entriesWithPrefix(key).some((each) => equalBytes(each.value, known)))
      facts.publish(key, known, () => {});
  }

  #learn(key: string, value: Uint8Array): void {
    const fact = this.options.read(key, value);
    const known = this.#newest.get(key);
    if (fact === undefined) return;
    if (known !== undefined && (fact.stamp - known.stamp || compareBytes(value, known.value)) <= 0) return;
    this.#newest.set(key, { stamp: fact.stamp, value });
    this.options.apply(fact);
  }
}

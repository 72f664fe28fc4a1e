/**
 * The results of operations that are too long for their receipts. They travel with the proposal, and each owner keeps
 * the newest in memory. So a retry gets its first attempt's result, also when the proposer has died (decision 76).
 */
import type { KeyId } from "../../base/key-id.js";
import type { Ballot } from "../../consensus/ballot.js";
import type { LongResult, AskResult, ResultSaid } from "../../wire/register-messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import type { Peers } from "../rpc/peers.js";

export interface LongResultsOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly placements: Pick<Placements, "of" | "keyOf">;
}

/** What a result takes in memory beside its bytes. */
const ENTRY_BYTES = 256;
const RECALL_TIMEOUT_MS = 1_000;
const FORGOTTEN = new Uint8Array();

export class LongResults {
  readonly #options: LongResultsOptions;
  /** A result moves to `older` when `newer` is full, and is forgotten when it is full again. */
  #newer = new Map<string, Uint8Array>();
  #older = new Map<string, Uint8Array>();
  #newerBytes = 0;
  #olderBytes = 0;

  constructor(options: LongResultsOptions) {
    this.#options = options;
  }

  get memoryBytes(): number {
    return this.#newerBytes + this.#olderBytes;
  }

  /** The proposal need not be chosen: a ballot names one operation, and only a chosen receipt leads to it. */
  keep(key: KeyId, results: readonly LongResult[]): void {
    for (const { ballot, result } of results) {
      this.#newerBytes += ENTRY_BYTES + result.length;
      if (this.#newerBytes > this.#options.environment.settings.longResultBytesMax / 2) {
        [this.#older, this.#newer] = [this.#newer, new Map()];
        this.#olderBytes = this.#newerBytes - ENTRY_BYTES - result.length;
        this.#newerBytes = ENTRY_BYTES + result.length;
      }
      this.#newer.set(nameOf(key, ballot), new Uint8Array(result));
    }
  }

  lend({ id, ballot }: AskResult): ResultSaid {
    return { kind: "result-said", result: this.#own(this.#options.placements.keyOf(id), ballot) };
  }

  /** `done` gets an empty result if no owner remembers it. */
  recall(key: KeyId, ballot: Ballot, done: (result: Uint8Array) => void): void {
    const { environment, peers, placements } = this.#options;
    const own = this.#own(key, ballot);
    const others = placements.of(key.partition).all.filter((name) => name !== environment.self);
    if (own.length > 0 || others.length === 0) return done(own);
    let open = others.length;
    for (const member of others) {
      peers.askWithin(member, { kind: "result", id: key.id, ballot }, RECALL_TIMEOUT_MS, (reply) => {
        if (open === 0) return;
        const result = reply.kind === "result-said" ? reply.result : FORGOTTEN;
        open = result.length > 0 ? 0 : open - 1;
        if (open === 0) done(result);
      });
    }
  }

  #own(key: KeyId, ballot: Ballot): Uint8Array {
    const name = nameOf(key, ballot);
    return this.#newer.get(name) ?? this.#older.get(name) ?? FORGOTTEN;
  }
}

/** A partition has each ballot once. */
function nameOf({ partition }: KeyId, { epoch, round, n }: Ballot): string {
  return `${partition} ${epoch} ${round} ${n}`;
}

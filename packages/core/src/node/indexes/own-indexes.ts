/** Names candidates from this node's indexes of its own records, which are a part of its order on disk (decision 73). */
import { partitionOf } from "../../base/key-id.js";
import { concat } from "../../ordering/span.js";
import type { AskCandidates, CandidatesSaid } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placements.js";
import type { Build } from "../order/builds.js";
import type { OwnOrder } from "../order/own-order.js";

export interface OwnIndexesOptions {
  readonly environment: Environment;
  readonly placements: Placements;
  readonly order: OwnOrder;
}

const ANSWER_BYTES_MAX = 1024 * 1024;
const NOT_BUILT: CandidatesSaid = { kind: "candidates-said", covered: new Uint8Array(), positions: [], more: false };

export class OwnIndexes {
  readonly #options: OwnIndexesOptions;

  constructor(options: OwnIndexesOptions) {
    this.#options = options;
  }

  /** If the index is not built yet, or not known here, the answer waits for that briefly. */
  handle(ask: AskCandidates, answer: (said: CandidatesSaid) => void): void {
    this.#candidates(ask, (said) => {
      if (said !== NOT_BUILT) answer(said);
      else this.#options.order.waitBriefly(() => this.#candidates(ask, answer));
    });
  }

  #candidates(ask: AskCandidates, done: (said: CandidatesSaid) => void): void {
    const { order } = this.#options;
    const build = order.indexOf(ask.bucket, ask.index);
    if (build === undefined) return done(NOT_BUILT);
    const { head } = build;
    const span = { from: concat(head, ask.from), to: concat(head, ask.to), reverse: ask.reverse };
    // A partition may arrive or leave while the disk is read.
    const before = this.#covered(build);
    order.read(build, span, ask.limit + 1, (found) => {
      if (found === undefined) return done(NOT_BUILT);
      let bytes = 0;
      const positions = found
        .filter(({ length }, at) => at === 0 || (at < ask.limit && (bytes += length) < ANSWER_BYTES_MAX))
        .map((entry) => entry.subarray(head.length));
      const covered = this.#covered(build).map((bits, at) => bits & (before[at] as number));
      done({ kind: "candidates-said", covered, positions, more: positions.length < found.length });
    });
  }

  #covered(build: Build): Uint8Array {
    const { environment, placements, order } = this.#options;
    const { partitions } = environment.identity;
    const doubted = new Set(order.doubts(build, build.counted).map((hash) => partitionOf(hash, partitions)));
    const covered = new Uint8Array(Math.ceil(partitions / 8));
    for (const partition of placements.owned) {
      if (doubted.has(partition) || placements.isSyncing(partition)) continue;
      if (placements.of(partition).reads.includes(environment.self))
        covered[partition >>> 3] = (covered[partition >>> 3] as number) | (1 << (partition & 7));
    }
    return covered;
  }
}

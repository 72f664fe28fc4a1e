/**
 * Runs operations on registers as their proposer. One round runs for each key, and the operations that arrive meanwhile
 * share the next one. A round that fails is not repeated here: its operations go back to the nodes that took them in.
 */
import { CopyPool, equalBytes, Writer } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { compareBallots, compareTerms, type Ballot } from "../../consensus/ballot.js";
import type { Answer } from "../../consensus/operation.js";
import { decodeRegister, encodeRegister, NO_REGISTER, type Register } from "../../consensus/register.js";
import type { Attempt } from "../../consensus/retries.js";
import { Round } from "../../consensus/round.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { ConsensusStats } from "../api/consensus-stats.js";
import type { CallRecord } from "../api/request.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import { recordOf } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { TimeBounds } from "./api.js";
import type { Archives } from "./archives.js";
import { Canvass } from "./canvass.js";
import { PATIENCE_MS, SILENT, type Heard, type Owners } from "./owners.js";
import { ownSetback, type Setback } from "./setback.js";
import { Tenure, type Terms } from "./terms.js";
import { traced } from "./tracing.js";

export interface ProposerOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly epochs: InFlightEpochs;
  readonly membership: Pick<Membership, "stamp">;
  readonly placements: Pick<Placements, "of">;
  readonly buckets: Pick<Buckets, "floorOf">;
  readonly replica: Pick<Replica, "modify">;
  readonly terms: Terms;
  readonly owners: Owners;
  readonly archives: Archives;
  readonly stats: ConsensusStats;
  readonly time: (nowMs: number) => TimeBounds;
}

/** An attempt in a key's queue. */
export interface Job extends Attempt {
  /** Set by its sender when nobody waits for it any more. Then it is not begun. */
  readonly isGivenUp: boolean;
  /** Set by the proposer when a proposal contains the job's change. From then on it may take effect. */
  isProposed: boolean;
  /** Receives the calls of the job's round, for a trace. */
  readonly calls: CallRecord[] | undefined;
  end(result: Answer | Setback): void;
}

/** The jobs of a key that has a round running. */
interface Line {
  readonly key: KeyId;
  waiting: Job[];
}

export class Proposer {
  readonly #options: ProposerOptions;
  readonly #lines = new Map<bigint, Line>();
  readonly #writer: Writer;
  readonly #copies = new CopyPool();

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#writer = new Writer(options.environment.primitives.text, 4096);
  }

  submit(key: KeyId, job: Job): void {
    let line = this.#lines.get(key.hash);
    // Two keys with one hash.
    if (line !== undefined && !equalBytes(line.key.id, key.id)) return this.#later(key, job);
    if (line !== undefined) {
      this.#options.stats.contended++;
      return void line.waiting.push(job);
    }
    line = { key, waiting: [job] };
    this.#lines.set(key.hash, line);
    this.#begin(line);
  }

  #later(key: KeyId, job: Job): void {
    this.#options.environment.clock.after(1, () => (job.isGivenUp ? undefined : this.submit(key, job)));
  }

  #begin(line: Line): void {
    if (line.waiting.every(({ isGivenUp }) => isGivenUp)) return void this.#lines.delete(line.key.hash);
    this.#options.terms.hold(line.key.partition, (tenure) => {
      if (tenure instanceof Tenure) this.#readOwn(line, tenure);
      else this.#fail(line, tenure);
    });
  }

  /** Ends the line, and all its jobs. */
  #fail(line: Line, setback: Setback): void {
    this.#lines.delete(line.key.hash);
    for (const job of line.waiting) job.end(setback);
  }

  /** It reads in the key's turn at the replica, and so after this node's last vote. */
  #readOwn(line: Line, tenure: Tenure): void {
    const { environment, replica } = this.#options;
    const { self, primitives, injectedBugs } = environment;
    const take: Parameters<Replica["modify"]>[1] = (held) => {
      if (held.kind === "unknown") return void this.#fail(line, ownSetback(self, { kind: "abstains" }));
      const body = recordOf(held)?.body;
      const own = body === undefined ? NO_REGISTER : decodeRegister(primitives.text, body);
      const isKnown =
        tenure.isCaughtUp || compareTerms(own.ballot, tenure.term) === 0 || injectedBugs.has("no-read-round");
      if (isKnown) this.#propose(line, tenure, own);
      else this.#readRound(line, tenure, own);
      return undefined;
    };
    replica.modify(line.key, take, () => {});
  }

  /** Finds the highest state among a majority that has promised. A proposal on an older one would outrank a chosen value. */
  #readRound(line: Line, tenure: Tenure, own: Register): void {
    const { environment, epochs, placements, owners, terms } = this.#options;
    const { key } = line;
    const epoch = epochs.enter();
    const canvass = new Canvass([tenure.electorate.readers], ({ isWon, highest: { ballot, body }, outrankedBy }) => {
      if (isWon) {
        const isOwn = body === undefined || body.length === 0 || compareBallots(ballot, own.ballot) < 0;
        this.#propose(line, tenure, isOwn ? own : decodeRegister(environment.primitives.text, body));
      } else {
        terms.end(tenure, outrankedBy);
        this.#fail(line, canvass.setback);
      }
      epochs.leave(epoch);
    });
    canvass.onHeard = (member, { kind }) =>
      void (["vote", "copy", "nothing"].includes(kind) && tenure.promised.add(member));
    terms.neededReadRound(tenure);
    const listener = traced(canvass, line.waiting, "state", environment.clock);
    const survey = { id: key.id, term: tenure.term, known: own.ballot };
    const { reads } = placements.of(key.partition);
    for (const member of tenure.electorate.readers) {
      if (member === environment.self) listener.hear(member, { kind: "agreed" });
      else if (reads.includes(member)) owners.survey(member, key, survey, listener);
      else listener.hear(member, SILENT);
    }
  }

  #propose(line: Line, tenure: Tenure, found: Register, mayBorrow = true): void {
    const { environment, terms, archives, stats } = this.#options;
    if (terms.of(tenure.partition) !== tenure)
      return this.#fail(line, ownSetback(environment.self, { kind: "outranked" }));
    const round = this.#roundOn(line.key, tenure, found);
    const waiting = line.waiting.filter(({ isGivenUp }) => !isGivenUp);
    const isShort = mayBorrow && found.dropped !== undefined && waiting.some((job) => round.isUnsettled(job));
    if (isShort && archives.borrow(line.key, round.base, () => this.#propose(line, tenure, found, false))) return;
    const answers: Answer[] = [];
    let bytes = 0;
    for (const job of waiting) {
      if (answers.length === limits.roundOperationsMax || bytes > limits.roundBytesMax) break;
      const answer = round.apply(job);
      job.isProposed = answer.kind === "done";
      answers.push(answer);
      if ("seen" in answer) bytes += answer.seen?.content.value?.bytes.length ?? 0;
    }
    line.waiting = waiting.splice(answers.length);
    stats.repeats += round.repeats;
    const skipsAccept =
      !round.hasChanged &&
      waiting.every(({ isRetry }) => isRetry) &&
      environment.injectedBugs.has("retry-refused-without-accept");
    if (answers.length > 0 && !skipsAccept) return this.#accept(line, tenure, round.proposal, waiting, answers);
    waiting.forEach((job, at) => job.end(answers[at] as Answer));
    this.#begin(line);
  }

  #roundOn(key: KeyId, tenure: Tenure, found: Register): Round {
    const { environment, membership, buckets, archives, time } = this.#options;
    const { clock, settings, primitives, injectedBugs } = environment;
    const floor = buckets.floorOf(key.id);
    // An owner that has not heard of the deletion of the bucket may still have the key.
    const base = found.stamp > floor ? found : NO_REGISTER;
    const wallMs = clock.wallMs();
    const { earliestMs, latestMs } = time(wallMs);
    return new Round(base, {
      wallMs,
      monotonicMs: clock.monotonicMs(),
      earliestMs,
      latestMs,
      nextBallot: injectedBugs.has("n-counts-per-key") ? countingFrom(tenure, found.ballot) : tenure.nextBallot,
      stamp: membership.stamp(floor > base.stamp ? floor : base.stamp),
      archive: archives.of(key, base),
      receiptsMax: settings.receiptsMax,
      primitives,
      injectedBugs,
    });
  }

  /**
   * The jobs are answered when a majority has voted. The next round waits for this node's own vote too, because it
   * builds on this node's record. If that vote fails, the term ends: the others may have chosen what this node lacks.
   */
  #accept(line: Line, tenure: Tenure, register: Register, jobs: readonly Job[], answers: readonly Answer[]): void {
    const { environment, deadlines, epochs, placements, owners, terms, stats } = this.#options;
    const { self, clock, injectedBugs } = environment;
    const { key } = line;
    const epoch = epochs.enter();
    let setback: Setback | undefined;
    let open = 2;
    const goOn = (): void => {
      if (--open > 0) return;
      epochs.leave(epoch);
      if (setback === undefined) this.#begin(line);
      else this.#fail(line, setback);
    };
    const canvass = new Canvass(tenure.electorate.writers, ({ isWon, outrankedBy }) => {
      if (!isWon) terms.end(tenure, outrankedBy);
      const failed = isWon ? undefined : canvass.setback;
      setback ??= failed;
      for (let at = 0; at < jobs.length; at++) (jobs[at] as Job).end(failed ?? (answers[at] as Answer));
      goOn();
    });
    const listener = traced(canvass, jobs, "store", clock);
    let hasVoted = false;
    const hear = (_: string, said: Heard): void => {
      if (hasVoted) return;
      hasVoted = true;
      deadline.cancel();
      if (said.kind !== "agreed" && !injectedBugs.has("term-kept-after-loss")) {
        terms.end(tenure);
        setback = ownSetback(self, said);
      }
      listener.hear(self, said);
      goOn();
    };
    const deadline = deadlines.at(clock.monotonicMs() + PATIENCE_MS, () => hear(self, SILENT));
    stats.rounds++;
    this.#writer.reset();
    encodeRegister(this.#writer, register);
    const accept = { id: key.id, body: this.#copies.copy(this.#writer.view()) };
    const { all } = placements.of(key.partition);
    for (const member of all) owners.accept(member, key, register, accept, member === self ? { hear } : listener);
    for (const set of tenure.electorate.writers)
      for (const member of set) if (!all.includes(member)) listener.hear(member, SILENT);
  }
}

function countingFrom({ term }: Tenure, last: Ballot): () => Ballot {
  let n = compareTerms(last, term) === 0 ? last.n : 0;
  return () => ({ ...term, n: ++n });
}

/**
 * The two requests that a proposer makes to a key's owners: `survey` reads their states, and `accept` collects their
 * votes for a new state. If either gets no majority, the proposer's term ends.
 */
import { CopyPool, Writer } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import { compareBallots } from "../../consensus/ballot.js";
import { decodeRegister, encodeRegister, type Register } from "../../consensus/register.js";
import type { Round } from "../../consensus/round.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Deadlines } from "../rpc/deadlines.js";
import { VoteCount } from "./vote-count.js";
import { PATIENCE_MS, SILENT, type Heard, type Owners } from "./owners.js";
import { ownRetryReason, type RetryReason } from "./retry-reason.js";
import type { Tenure, Terms } from "./terms.js";
import { traced, type Traceable } from "./tracing.js";

export interface PhasesOptions {
  readonly environment: Environment;
  readonly deadlines: Deadlines;
  readonly epochs: InFlightEpochs;
  readonly placements: Pick<Placements, "of">;
  readonly terms: Terms;
  readonly owners: Owners;
}

/**
 * What a proposer needs in order to read a key's state from its owners, or to propose a new one: its term (`tenure`)
 * and the key. `jobs` are the operations for which it does so. The messages to the owners are recorded in their traces.
 */
export interface Subject {
  readonly tenure: Tenure;
  readonly key: KeyId;
  readonly jobs: readonly Traceable[];
  /** As in `Accept`. */
  readonly guard?: number | undefined;
}

export class Phases {
  readonly #options: PhasesOptions;
  readonly #writer: Writer;
  readonly #copies = new CopyPool();

  constructor(options: PhasesOptions) {
    this.#options = options;
    this.#writer = new Writer(options.environment.primitives.text, 4096);
  }

  /**
   * Reads the key from a majority of its owners, each of which must have promised this proposer's term and no higher
   * one. `done` gets the state with the highest ballot among theirs and `own`, which is this node's state. It also gets
   * `hasLaggard`, which says that one of the responding owners has not voted for `own`.
   */
  survey(
    { tenure, key, jobs }: Subject,
    own: Register,
    done: (highest: Register | RetryReason, hasLaggard: boolean) => void,
  ): void {
    const { environment, epochs, placements, owners, terms } = this.#options;
    const epoch = epochs.enter();
    const voteCount = new VoteCount(
      [tenure.electorate.readers],
      ({ isWon, highest: { ballot, body }, outrankedBy }) => {
        if (!isWon) terms.end(tenure, outrankedBy);
        const isOwn = body === undefined || compareBallots(ballot, own.ballot) <= 0;
        done(
          isWon ? (isOwn ? own : decodeRegister(environment.primitives.text, body)) : voteCount.retryReason,
          voteCount.hasLaggard,
        );
        epochs.leave(epoch);
      },
    );
    voteCount.onAgreed = (member) => tenure.promised.add(member);
    const listener = traced(voteCount, jobs, "state", environment.clock);
    const survey = { id: key.id, term: tenure.term, known: own.ballot };
    const { reads } = placements.of(key.partition);
    for (const member of tenure.electorate.readers) {
      if (member === environment.self) listener.hear(member, { kind: "agreed" });
      else if (reads.includes(member)) owners.survey(member, key, survey, listener);
      else listener.hear(member, SILENT);
    }
  }

  /**
   * Proposes a new state to all owners. `decided` is called as soon as a majority has voted for it, or no longer can.
   * `done` also waits for this node's own vote, because the key's next round starts from this node's record. If this
   * node's vote fails, its term ends, because the others may have chosen a state that it lacks.
   */
  accept(
    { tenure, key, jobs, guard }: Subject,
    { proposal: register, longResults }: Pick<Round, "proposal" | "longResults">,
    decided: (retryReason: RetryReason | undefined) => void,
    done: (retryReason: RetryReason | undefined) => void,
  ): void {
    const { environment, deadlines, epochs, placements, owners, terms } = this.#options;
    const { self, clock } = environment;
    const epoch = epochs.enter();
    let retryReason: RetryReason | undefined;
    let open = 2;
    const goOn = (): void => {
      if (--open > 0) return;
      epochs.leave(epoch);
      done(retryReason);
    };
    const voteCount = new VoteCount(tenure.electorate.writers, ({ isWon, outrankedBy }) => {
      if (!isWon) terms.end(tenure, outrankedBy);
      const failed = isWon ? undefined : voteCount.retryReason;
      retryReason ??= failed;
      decided(failed);
      goOn();
    });
    const listener = traced(voteCount, jobs, "store", clock);
    let hasVoted = false;
    const hear = (_: string, said: Heard): void => {
      if (hasVoted) return;
      hasVoted = true;
      deadline.cancel();
      if (said.kind !== "agreed") {
        terms.end(tenure);
        retryReason = ownRetryReason(self, said);
      }
      listener.hear(self, said);
      goOn();
    };
    const deadline = deadlines.at(clock.monotonicMs() + PATIENCE_MS, () => hear(self, SILENT));
    this.#writer.reset();
    encodeRegister(this.#writer, register);
    const accept = { id: key.id, body: this.#copies.copy(this.#writer.view()), longResults, guard };
    const { all } = placements.of(key.partition);
    for (const member of all) owners.accept(member, key, register, accept, member === self ? { hear } : listener);
    for (const set of tenure.electorate.writers) {
      for (const member of set) if (!all.includes(member)) listener.hear(member, SILENT);
    }
  }
}

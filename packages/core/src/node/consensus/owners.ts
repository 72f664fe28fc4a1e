/**
 * Sends the requests of consensus to a partition's owners, including this node: a *prepare* asks for a promise, a
 * *survey* for a key's state, and an *accept* for a vote. All surveys from one turn of the event loop share one message
 * to each owner, and so do all accepts.
 */
import { MalformedError } from "../../base/bytes.js";
import type { KeyId } from "../../base/key-id.js";
import { compareBallots, type Term } from "../../consensus/ballot.js";
import type { Electorate } from "../../consensus/majorities.js";
import { receiveRegister, type Register } from "../../consensus/register.js";
import type { Placement } from "../../ring/placement.js";
import type { Message } from "../../wire/messages.js";
import type { Accept, OwnerSaid, Survey } from "../../wire/register-messages.js";
import type { Environment } from "../environment.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Membership } from "../membership/membership.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { Calls, NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";
import { OtherOwner, SharedCalls, type Asker } from "../rpc/shared-calls.js";
import { ABSTAINS, type Acceptor } from "./acceptor.js";
import type { KnownProposers } from "./known-proposers.js";
import type { Pace } from "./pace.js";

export interface OwnersOptions {
  readonly environment: Environment;
  readonly calls: Calls;
  readonly peers: Peers;
  readonly membership: Pick<Membership, "memberTable" | "seemsAlive">;
  readonly slowMembers: SlowMembers;
  readonly fence: Pick<Fence, "reconcile">;
  readonly acceptor: Acceptor;
  readonly proposers: KnownProposers;
  readonly pace: Pace;
}

/**
 * An owner's response to a consensus request, or `silent` if the owner could not be reached or did not respond in time.
 */
export type Heard = OwnerSaid | { readonly kind: "silent" };

export interface Listener {
  /** Called once for each member that was asked. */
  hear(member: string, heard: Heard): void;
  /**
   * `slow` is called if a member has not responded within the time that most responses take. `late` is called if it has
   * not responded within the longer time that a healthy member needs at most.
   */
  slow?(): void;
  late?(): void;
}

/** How long this node waits for an owner's response to a consensus request. */
export const PATIENCE_MS = 2_000;
/** How long a member's address and liveness are cached before they are looked up again. */
const VALID_MS = 50;
export const SILENT: Heard = { kind: "silent" };

/** The request for one key within a message that several keys share. */
class KeyRequest<Item> implements Asker<OwnerSaid> {
  isRepeated = false;

  constructor(
    readonly take: (this: KeyRequest<Item>, from: OtherOwner, said: OwnerSaid | undefined) => void,
    readonly partition: number,
    readonly item: Item,
    readonly listener: Listener,
  ) {}

  slow(): void {
    this.listener.slow?.();
  }

  late(): void {
    this.listener.late?.();
  }
}

/**
 * Batches consensus requests of one kind into one message for each owner: either requests for a key's state
 * (*surveys*), or requests for a vote (*accepts*). `take` handles the response to each request.
 */
interface Channel<Item> {
  readonly calls: SharedCalls<KeyRequest<Item>, OwnerSaid>;
  readonly take: KeyRequest<Item>["take"];
}

export class Owners {
  readonly #options: OwnersOptions;
  readonly #members = new Map<string, OtherOwner>();
  readonly #electorates = new WeakMap<Placement, Electorate>();
  readonly #surveys: Channel<Survey>;
  readonly #accepts: Channel<Accept>;

  constructor(options: OwnersOptions) {
    this.#options = options;
    this.#surveys = this.#channel<Survey>(
      (keys) => ({ kind: "surveys", keys }),
      ({ id }) => id.length,
    );
    this.#accepts = this.#channel<Accept>(
      (states) => ({ kind: "accepts", states }),
      ({ id, body, longResults }) =>
        longResults.reduce((bytes, { result }) => bytes + result.length, id.length + body.length),
    );
  }

  /**
   * How long this node, when it tries to become a partition's proposer, waits for another owner to promise its term.
   * That is usually shorter than the wait for a vote, so that a client's request has time left to try other owners as
   * proposers.
   */
  get prepareMs(): number {
    return Math.min(PATIENCE_MS, Math.max(PATIENCE_MS / 2, this.#options.pace.patienceMs));
  }

  electorateOf(placement: Placement): Electorate {
    let electorate = this.#electorates.get(placement);
    if (electorate === undefined) {
      const { reads, writes } = placement.named;
      electorate = { epoch: placement.epoch, readers: reads, writers: writes };
      this.#electorates.set(placement, electorate);
    }
    return electorate;
  }

  seemsAlive(name: string): boolean {
    return name === this.#options.environment.self || this.#memberOf(name).isAlive;
  }

  /**
   * Sorts other members for a read of a register, so that the best one to ask comes first. That is one for which a
   * message with requests for registers' states (*surveys*) is already being collected, and otherwise the one with the
   * fewest such messages still unanswered. Reads in the same turn of the event loop thereby share one message, and an
   * owner that has stalled delays only a few of them.
   */
  leastSurveyedFirst(members: string[]): string[] {
    const { calls } = this.#surveys;
    return members.sort((a, b) => calls.loadOf(this.#memberOf(a)) - calls.loadOf(this.#memberOf(b)));
  }

  prepare(member: string, partition: number, term: Term, listener: Listener, isRepeated = false): void {
    const { environment, peers, acceptor } = this.#options;
    if (member === environment.self)
      return acceptor.prepare(partition, term, member, (said) => listener.hear(member, said));
    peers.askWithin(member, { kind: "prepare", partition, term }, this.prepareMs, (reply) => {
      const again = isRepeated ? undefined : (): void => this.prepare(member, partition, term, listener, true);
      this.#take(member, partition, answersIn(reply)?.[0], listener, again);
    });
  }

  survey(member: string, key: KeyId, survey: Survey, listener: Listener): void {
    const { environment, acceptor } = this.#options;
    if (member !== environment.self) return this.#ask(this.#surveys, member, key, survey, listener);
    acceptor.survey(key, survey, member, (said) => listener.hear(member, said));
  }

  accept(member: string, key: KeyId, register: Register, accept: Accept, listener: Listener): void {
    const { environment, acceptor } = this.#options;
    if (member !== environment.self) return this.#ask(this.#accepts, member, key, accept, listener);
    acceptor.accept(key, register, accept, member, (said) => listener.hear(member, said));
  }

  #ask<Item>(
    { calls, take }: Channel<Item>,
    member: string,
    { partition }: KeyId,
    item: Item,
    listener: Listener,
  ): void {
    const owner = this.#memberOf(member);
    if (owner.address === "") listener.hear(member, SILENT);
    else calls.ask(owner, new KeyRequest(take, partition, item, listener));
  }

  #channel<Item>(message: (items: Item[]) => Message, bytesOf: (item: Item) => number): Channel<Item> {
    const calls = new SharedCalls<KeyRequest<Item>, OwnerSaid>({
      clock: this.#options.environment.clock,
      calls: this.#options.calls,
      message: (questions) => message(questions.map(({ item }) => item)),
      bytesOf: ({ item }) => bytesOf(item),
      answersIn,
      patienceMs: PATIENCE_MS,
    });
    const taken = (question: KeyRequest<Item>, from: OtherOwner, said: OwnerSaid | undefined): void => {
      if (said?.kind === "agreed") return question.listener.hear(from.name, said);
      if (said?.kind === "again") return calls.ask(from, question);
      const again = (): void => {
        question.isRepeated = true;
        calls.ask(from, question);
      };
      this.#take(from.name, question.partition, said, question.listener, question.isRepeated ? undefined : again);
    };
    return {
      calls,
      take(from, said) {
        taken(this, from, said);
      },
    };
  }

  /**
   * Passes an owner's response to the listener. If the owner refused because it has a different assignment for the
   * partition, the two nodes first agree on the newer one, and then `again` repeats the request.
   */
  #take(
    member: string,
    partition: number,
    said: OwnerSaid | undefined,
    listener: Listener,
    again: (() => void) | undefined,
  ): void {
    const { fence, proposers } = this.#options;
    if (said === undefined || said.kind === "again") return listener.hear(member, SILENT);
    if (said.kind === "fenced" && again !== undefined) {
      return fence.reconcile(member, partition, said, (isLevel) => (isLevel ? again() : listener.hear(member, said)));
    }
    if (said.kind === "outranked" && said.proposer !== "") proposers.saw(partition, said.proposer, said.promise);
    listener.hear(member, this.#isValid(said) ? said : ABSTAINS);
  }

  #isValid(said: OwnerSaid): boolean {
    if (!("body" in said) || said.body.length === 0) return true;
    try {
      return (
        compareBallots(receiveRegister(this.#options.environment.primitives.text, said.body).ballot, said.ballot) === 0
      );
    } catch (error) {
      if (error instanceof MalformedError) return false;
      throw error;
    }
  }

  #memberOf(name: string): OtherOwner {
    const { environment, membership, slowMembers } = this.#options;
    let member = this.#members.get(name);
    if (member === undefined) this.#members.set(name, (member = new OtherOwner(name, slowMembers.of(name))));
    const nowMs = environment.clock.monotonicMs();
    if (nowMs - member.checkedAtMs >= VALID_MS)
      member.update(membership.memberTable.callee(name), membership.seemsAlive(name), nowMs);
    return member;
  }
}

function answersIn(reply: Message | NoReply): readonly OwnerSaid[] | undefined {
  return reply.kind === "owner-said" ? reply.answers : undefined;
}

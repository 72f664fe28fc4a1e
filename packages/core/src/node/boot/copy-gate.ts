/**
 * Keeps a cluster apart from a second cluster that runs on copies of its data directories (I1550, decision 104). Both
 * have the same ids and keys, and differ only in their starts since the copy was made. So in a connection's handshake
 * (the *greeting*), members exchange the *marks* that they know of each other: signed records of a node's starts.
 *
 * The side that has opened a connection sends nothing else before it has checked the response. So no fact, record or
 * hint passes between the copy and the original.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { ThrottledLog } from "../../ports/log.js";
import type { Address } from "../../ports/network.js";
import type { Remote } from "../../wire/handshake.js";
import type { Hello } from "../../wire/messages.js";
import { greetingMarks, type GreetingMarks } from "../../wire/start-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import { refusals } from "../membership/members/refusals.js";
import type { Releases } from "../membership/members/releases.js";
import { PROOF_BYTES, type StartProof } from "../membership/facts/start-proof.js";
import type { Boot } from "./boot.js";
import type { Ticks } from "./ticks.js";
import type { Witness } from "./witness.js";

export interface CopyGateOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly releases: Releases;
  readonly proof: StartProof;
  readonly boot: Boot;
  readonly ticks: Ticks;
  readonly witness: Witness;
  /** Makes this process exit, but does not mark its data directory as refused, so it can be started again. */
  readonly onRefused: (reason: string) => void;
}

/**
 * The first protocol version whose handshake can contain the signed records (marks) of starts. Members of earlier
 * releases cannot read such a handshake.
 */
export const MARKS_PROTOCOL = 6;

export class CopyGate {
  readonly #options: CopyGateOptions;
  /**
   * For each member's instance id, the process whose connection was accepted last, and how many of its connections are
   * open.
   */
  readonly #connected = new Map<number, { readonly process: number; open: number }>();
  /** The seeds, and this node's former address, for which the first connection attempt since the start has ended. */
  readonly #tried = new Set<Address>();
  readonly #log: ThrottledLog;

  constructor(options: CopyGateOptions) {
    const { log, clock } = options.environment;
    this.#options = options;
    this.#log = new ThrottledLog(log, () => clock.monotonicMs());
  }

  /**
   * Returns the data for this node's handshake with `address`: the signed record of the last known start of other
   * members, from which the receiver can tell whether this node knows a copy of it. Any member may have that address by
   * now, so the records of many are included. Returns undefined if the receiver may be too old to read them.
   */
  marksFor(address: Address): Uint8Array | undefined {
    const { environment, membership, releases } = this.#options;
    const { memberTable } = membership;
    const others = memberTable.members().filter(({ name }) => name !== environment.self);
    const there = others.filter(({ name }) => memberTable.addressOf(name)?.address === address);
    if ((there.length > 0 ? there : others).some(({ name }) => releases.protocolOf(name) < MARKS_PROTOCOL))
      return undefined;
    const chosen = [...new Set([...there, ...others])].slice(0, limits.greetingMarksMax);
    return this.#encode({
      finding: "none",
      starts: chosen.flatMap(({ instance }) => this.#markOf(instance)),
      ticks: [],
    });
  }

  /**
   * Returns the data for the response to another member's handshake: whether this node has detected a copy, and the
   * last start and the ticks that it knows of that member. The connection is accepted even if a copy was detected, so
   * that the other member can read this and draw its own conclusion.
   */
  answerTo(hello: Hello): Uint8Array | undefined {
    const { environment, boot, witness } = this.#options;
    if (hello.marks === undefined) return undefined;
    const finding = this.#findingAbout(hello);
    // The other member knows a start of another copy of this node, and has expected this very member at this address,
    // so it has not just reached a different cluster through a seed. If this node's start is not confirmed, its data
    // directory is then the outdated copy.
    if (finding === "knows-copy" && hello.sought === environment.self && !boot.isConfirmed)
      boot.disown(refusals.copied(environment.self));
    if (finding === "second-process") this.#checkFirst(hello);
    const { ticks = [] } = witness.said(hello.instance, "fine");
    return this.#encode({ finding, starts: this.#markOf(hello.instance), ticks });
  }

  /**
   * Decides about an incoming connection. Returns a reason for refusing it if another process of the same member is
   * still connected, and the handshake has no records of starts. (A handshake with them learns that from `answerTo`.)
   * Call this after all other checks, because an accepted connection is counted as open until it closes.
   */
  admit(hello: Hello, remote: Remote | undefined): string | undefined {
    if (hello.role !== "member") return undefined;
    const finding = this.#findingAbout(hello);
    if (finding === "none") this.#count(hello, remote);
    if (finding === "none" || hello.marks !== undefined) return undefined;
    this.#checkFirst(hello);
    return refusals.stillConnected(hello.name, this.#options.environment.self);
  }

  /**
   * Checks the response to this node's handshake on a connection that it has opened. Returns the reason for closing the
   * connection, or undefined. If the response proves that this node runs on an old copy of its data directory, the node
   * exits.
   */
  doubt(answer: Hello, remote: Remote | undefined): string | undefined {
    // The response comes from a process with this node's own instance id. It has only sent its authentication challenge
    // so far, and will refuse the connection once this node has met it.
    if (answer.instance === this.#options.environment.identity.instance) return undefined;
    const address = remote?.address ?? "";
    const reason = this.#judge(answer, address);
    this.tried(address);
    if (reason === undefined) this.#count(answer, remote);
    return reason;
  }

  /**
   * Called when the process at `address` has proved that it runs on a copy of this node's data directory. Of the two,
   * only the one that has just started exits. If it met the other merely as a seed, its directory stays usable.
   */
  metTwin(address: Address, reason: string): void {
    const { environment, membership, boot, onRefused } = this.#options;
    if (!this.#isNewcomerAt(address)) return;
    const isMereSeed = environment.settings.seeds.includes(address) && address !== membership.formerAddress;
    if (isMereSeed) onRefused(`${reason}; it runs at the seed ${address}`);
    else boot.disown(reason);
  }

  tried(address: Address): void {
    if (this.#isGreetedAtStart(address)) this.#tried.add(address);
  }

  #judge(answer: Hello, address: Address): string | undefined {
    const { finding, starts, ticks: marks } = this.#marksIn(answer);
    const { environment, membership, proof, boot, ticks, onRefused } = this.#options;
    const { self } = environment;
    const isExpected = membership.memberTable.addressOfInstance(answer.instance)?.address === address;
    const isReplaced = starts.some((mark) => proof.isOfCopy(mark));
    if (isReplaced && finding !== "knows-copy" && (isExpected || !boot.isConfirmed)) {
      // The other member belongs to this node's own cluster, which has continued with another copy of this node's data
      // directory. So this copy is outdated.
      boot.disown(refusals.copied(self));
      return refusals.copied(self);
    }
    if (isReplaced || finding === "knows-copy") {
      const reason = refusals.otherCopy(answer.name, address);
      if (isReplaced && this.#isNewcomerAt(address)) onRefused(reason);
      else this.#warn(reason);
      return reason;
    }
    // Check whether either side is a second process of a member whose first process is still connected. That is not
    // assumed of a process that responds at its member's known address, because it must have replaced the one that was
    // there.
    const second =
      finding === "second-process" ? self : !isExpected && this.#isSecond(answer) ? answer.name : undefined;
    if (second === undefined)
      return ticks.agreeWith(answer.name, marks) ? undefined : refusals.wentBack(self, answer.name);
    if (second === self) this.#lookForFirst();
    const reason = refusals.stillConnected(second, second === self ? answer.name : self);
    this.#warn(reason);
    return reason;
  }

  #findingAbout(hello: Hello): GreetingMarks["finding"] {
    if (this.#marksIn(hello).starts.some((mark) => this.#options.proof.isOfCopy(mark))) return "knows-copy";
    return this.#isSecond(hello) ? "second-process" : "none";
  }

  /**
   * Whether a different process of the same member is still connected to this node, and was heard from so recently that
   * it may be running or merely paused.
   */
  #isSecond({ name, instance, process }: Hello): boolean {
    const first = this.#connected.get(instance);
    if (first === undefined || first.process === process || first.open === 0) return false;
    return (this.#options.membership.health(name).heardMsAgo ?? Infinity) < limits.placeKeptMs;
  }

  /**
   * Sends gossip to the member's known address, to find out whether its earlier process is still there. After a power
   * cut, that process's connections look open until they are used.
   */
  #checkFirst({ instance }: Hello): void {
    const { membership } = this.#options;
    const address = membership.memberTable.addressOfInstance(instance)?.address;
    if (address !== undefined) membership.gossipAt(address);
  }

  /**
   * Contacts the address at which an earlier process of this node may still be running, after a member has reported
   * one. Only that process can prove that this one runs on a copy. It may have been paused when this node first
   * contacted it at the start.
   */
  #lookForFirst(): void {
    const { membership } = this.#options;
    const { formerAddress } = membership;
    if (formerAddress !== undefined) this.#tried.delete(formerAddress);
    membership.gossipAt(formerAddress ?? membership.address);
  }

  #count({ instance, process }: Hello, remote: Remote | undefined): void {
    if (remote?.hangup === undefined || this.#options.membership.memberTable.nameOf(instance) === undefined) return;
    const known = this.#connected.get(instance);
    const entry = known?.process === process ? known : { process, open: 0 };
    this.#connected.set(instance, entry);
    entry.open++;
    remote.hangup.watch(() => entry.open--);
  }

  /**
   * Whether this node is the one that has just started, when it meets a copy at `address`. That is so while its start
   * is not confirmed. It is also so at its first contact with a seed or its former address, because other members may
   * confirm the start before a slow seed has responded.
   */
  #isNewcomerAt(address: Address): boolean {
    return !this.#options.boot.isConfirmed || (this.#isGreetedAtStart(address) && !this.#tried.has(address));
  }

  #isGreetedAtStart(address: Address): boolean {
    const { environment, membership } = this.#options;
    return environment.settings.seeds.includes(address) || address === membership.formerAddress;
  }

  #warn(reason: string): void {
    this.#log.write("warn", "a connection to a member was closed", { reason });
  }

  #markOf(instance: number): Uint8Array[] {
    return this.#options.membership.memberTable.boots
      .marksOf(instance)
      .slice(-1)
      .filter((mark) => mark.length === PROOF_BYTES);
  }

  #encode(marks: GreetingMarks): Uint8Array {
    const writer = new Writer(this.#options.environment.primitives.text);
    greetingMarks.write(writer, marks);
    return writer.take();
  }

  /** @throws MalformedError */
  #marksIn({ marks }: Hello): GreetingMarks {
    if (marks === undefined) return { finding: "none", starts: [], ticks: [] };
    return greetingMarks.read(new Reader(this.#options.environment.primitives.text, marks));
  }
}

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
import { PROOF_BYTES, type StartProof } from "../membership/facts/start-proof.js";
import type { Boot } from "./boot.js";
import type { Ticks } from "./ticks.js";
import type { Witness } from "./witness.js";

export interface CopyGateOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly proof: StartProof;
  readonly boot: Boot;
  readonly ticks: Ticks;
  readonly witness: Witness;
  /**
   * Called when this node has just started, and has met a copy of itself or of its cluster, for example at one of its
   * seeds. It makes the process exit. Unlike `Boot.disown`, it stores nothing that would forbid starting on this data
   * directory again.
   */
  readonly onRefused: (reason: string) => void;
}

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
   * Returns the data for this node's handshake with `address`: for each other member, the signed number and id of the
   * last start that this node knows of it. The receiver looks for its own, and so can tell whether this node has been
   * working with another copy of the receiver's data directory.
   *
   * Any member may have that address by now, so many members are included.
   */
  marksFor(address: Address): Uint8Array {
    const { environment, membership } = this.#options;
    const { memberTable } = membership;
    const others = memberTable.members().filter(({ name }) => name !== environment.self);
    const there = others.filter(({ name }) => memberTable.addressOf(name)?.address === address);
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
    // `knows-copy` means that the connecting member knows a start of this node that ran on another copy of this node's
    // data directory. If the member had merely dialed a seed address, it might belong to a separate cluster that was
    // started from copies. But it has asked for this node by name (`sought`), so its list of members has this node at
    // this address. It is therefore in this node's cluster, and that cluster has already worked with the other
    // directory. Unless other members have confirmed the current start, this directory is the outdated one, and the
    // node exits.
    if (finding === "knows-copy" && hello.sought === environment.self && !boot.isConfirmed)
      boot.disown(refusals.copied(environment.self));
    if (finding === "second-process") this.#checkFirst(hello);
    const { ticks = [] } = witness.said(hello.instance, "fine");
    return this.#encode({ finding, starts: this.#markOf(hello.instance), ticks });
  }

  /**
   * Decides about an incoming connection from a member. Returns a reason for refusing it if another process of the same
   * member is still connected.
   *
   * A sender whose handshake has signed starts (`marks`) is not refused, because its release can read a finding in the
   * response (`answerTo`). It learns of the other process from there, closes the connection itself, and looks for that
   * process.
   *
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
    // If the response to the handshake has this node's own instance id, this node has reached itself or a copy of
    // itself. Do not close the connection here. The other end has so far only sent its authentication challenge, and
    // will itself refuse the connection once this node has responded to that.
    if (answer.instance === this.#options.environment.identity.instance) return undefined;
    const address = remote?.address ?? "";
    const reason = this.#judge(answer, address);
    this.tried(address);
    if (reason === undefined) this.#count(answer, remote);
    return reason;
  }

  /**
   * Called when the process at `address` has proved that it runs on a copy of this node's data directory. Of the two
   * processes, only the one that has just started exits. If that is this node, it normally also stores a record that
   * forbids starting on this directory again.
   *
   * No such record is stored if this node has contacted `address` only because it is in the configured list of seeds,
   * and not because this node itself ran there before its start. The mistake may then lie in that list, which the
   * operator can correct.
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
      // The other member knows a start of this node that ran on another copy of this node's data directory. There are
      // two possible reasons. If the whole cluster was cloned, and that member is in the other cluster, then it runs on
      // a copy too, and this node would know a start of its twin. That was not found (`knows-copy`). So both are in the
      // same cluster, which has continued with this node's other directory. This directory is outdated, and the node
      // exits.
      boot.disown(refusals.copied(self));
      return refusals.copied(self);
    }
    if (isReplaced || finding === "knows-copy") {
      const reason = refusals.otherCopy(answer.name, address);
      if (isReplaced && this.#isNewcomerAt(address)) onRefused(reason);
      else this.#warn(reason);
      return reason;
    }
    // Check whether two processes run as the same member. There are two cases:
    //
    // - The member that has responded to this node's handshake is still connected to another process of this node.
    // - This node is still connected to another process of that member. This does not count if the response came from
    //   the member's known address. Only one process can listen there, so the earlier one must have ended.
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
   * Called when a new process connects as a member whose previous process still has a connection open. Sends gossip to
   * the member's known address, to find out whether the previous process is still there. After a power cut, its
   * connections look open until they are used.
   */
  #checkFirst({ instance }: Hello): void {
    const { membership } = this.#options;
    const address = membership.memberTable.addressOfInstance(instance)?.address;
    if (address !== undefined) membership.gossipAt(address);
  }

  /**
   * Called when a member has reported that it is still connected to another process of this node. Contacts the address
   * at which that other process may be running. If it runs on a copy of the same data directory, it can prove that with
   * the directory's secret key, which no other member has. This node has tried that address at its start, but the other
   * process may have been paused then.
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
   * Called when this node meets a copy of itself or of its cluster at `address`. Returns whether this node is the
   * newcomer, the side that has just started and must exit. That is so in two cases:
   *
   * - The other members have not confirmed this node's start yet.
   * - This is the node's first contact with `address`, which is one of its seeds or the address that this node had
   *   before its start. A node contacts those as it starts, but other members may confirm the start before a slow one
   *   has responded.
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

  /**
   * Decodes what a handshake says about members' starts and ticks. The result is empty if the handshake has no such
   * data.
   *
   * @throws MalformedError if that data cannot be decoded
   */
  #marksIn({ marks }: Hello): GreetingMarks {
    if (marks === undefined) return { finding: "none", starts: [], ticks: [] };
    return greetingMarks.read(new Reader(this.#options.environment.primitives.text, marks));
  }
}

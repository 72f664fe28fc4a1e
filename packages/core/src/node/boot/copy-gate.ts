/**
 * Keeps a cluster and a copy of its data folders apart (I1550, decision 104). Both have the same ids and keys, so members
 * compare in their greetings which starts of each other they know. The side that has opened a connection sends nothing
 * else before it has judged the answer. So no fact, record or hint passes between a copy and the original.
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
  /** Ends this process, and leaves its folder usable. */
  readonly onRefused: (reason: string) => void;
}

/** Members of earlier releases cannot read a greeting with marks. */
export const MARKS_PROTOCOL = 6;

export class CopyGate {
  readonly #options: CopyGateOptions;
  /** By instance, the process that was admitted last, and how many of its connections are open. */
  readonly #connected = new Map<number, { readonly process: number; open: number }>();
  /** The addresses for which the first attempt of this start to connect has ended. */
  readonly #tried = new Set<Address>();
  readonly #log: ThrottledLog;

  constructor(options: CopyGateOptions) {
    const { log, clock } = options.environment;
    this.#options = options;
    this.#log = new ThrottledLog(log, () => clock.monotonicMs());
  }

  /** The marks for the greeting to `address`. Any member may have that address now, so they are those of many. */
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

  /** The marks for the answer to a greeting. The connection is accepted in any case, so that its opener can read them. */
  answerTo(hello: Hello): Uint8Array | undefined {
    const { environment, boot, witness } = this.#options;
    if (hello.marks === undefined) return undefined;
    const finding = this.#findingAbout(hello);
    // The opener has not reached a stranger by a seed: it expects its own member here, and knows a better folder of it.
    if (finding === "knows-copy" && hello.sought === environment.self && !boot.isConfirmed)
      boot.disown(refusals.copied(environment.self));
    if (finding === "second-process") this.#checkFirst(hello);
    const { ticks = [] } = witness.said(hello.instance, "fine");
    return this.#encode({ finding, starts: this.#markOf(hello.instance), ticks });
  }

  /** The reason to refuse a greeting without marks. Ask this last: a connection that is accepted counts until it closes. */
  admit(hello: Hello, remote: Remote | undefined): string | undefined {
    if (hello.role !== "member") return undefined;
    const finding = this.#findingAbout(hello);
    if (finding === "none") this.#count(hello, remote);
    if (finding === "none" || hello.marks !== undefined) return undefined;
    this.#checkFirst(hello);
    return refusals.stillConnected(hello.name, this.#options.environment.self);
  }

  /** The reason to close a connection that this node has opened, by the answer to its greeting. May end this node. */
  doubt(answer: Hello, remote: Remote | undefined): string | undefined {
    // A twin has answered with a challenge. Its refusal follows the proof.
    if (answer.instance === this.#options.environment.identity.instance) return undefined;
    const address = remote?.address ?? "";
    const reason = this.#judge(answer, address);
    this.tried(address);
    if (reason === undefined) this.#count(answer, remote);
    return reason;
  }

  /** The process at `address` has proved that it runs on a copy of this node's folder. Only the newcomer ends. */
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
      // The member belongs to this node's cluster, which has gone on with another folder of this node.
      boot.disown(refusals.copied(self));
      return refusals.copied(self);
    }
    if (isReplaced || finding === "knows-copy") {
      const reason = refusals.otherCopy(answer.name, address);
      if (isReplaced && this.#isNewcomerAt(address)) onRefused(reason);
      else this.#warn(reason);
      return reason;
    }
    // A process that answers at its member's address has taken the place of the one that was there.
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

  /** Whether another process of the same instance is connected, and runs or may only be paused. */
  #isSecond({ name, instance, process }: Hello): boolean {
    const first = this.#connected.get(instance);
    if (first === undefined || first.process === process || first.open === 0) return false;
    return (this.#options.membership.health(name).heardMsAgo ?? Infinity) < limits.placeKeptMs;
  }

  /** After a power cut, the connections of the first process stay open until they are used. */
  #checkFirst({ instance }: Hello): void {
    const { membership } = this.#options;
    const address = membership.memberTable.addressOfInstance(instance)?.address;
    if (address !== undefined) membership.gossipAt(address);
  }

  /** Only the first process can prove that this one is a copy. It may have been paused when this start greeted it. */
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

  /** Whether this node has come second. Other members may confirm its start before a slow seed has answered. */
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

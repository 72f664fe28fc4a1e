/**
 * How members prove to each other who they are when a connection begins (I158, decision 50). Each greeting contains a
 * challenge, and each proof covers both greetings.
 *
 * The release before this one knows only a proof that is the same on every connection. It is sent to a member, and
 * believed of one, only while that member has not published that it answers challenges. An attacker can't take that fact
 * back, so the old form ends for each member with its upgrade.
 */
import { isSameProof, memberProof, oldProof } from "../../access/member-proof.js";
import type { AccessControl } from "../../access/access-control.js";
import type { Primitives } from "../../base/primitives.js";
import type { Address } from "../../ports/network.js";
import { CHALLENGE_BYTES } from "../../wire/greeting-messages.js";
import type { Challenge, Hello, Proof } from "../../wire/messages.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import { proofKey } from "../membership/facts/facts.js";

export interface MemberProofsOptions {
  readonly primitives: Primitives;
  readonly entropy: (count: number) => Uint8Array;
  readonly facts: FactStore;
  /** The key that all members of the cluster have. */
  readonly key: Uint8Array;
  readonly access: Pick<AccessControl, "isRequired" | "members">;
}

export class MemberProofs {
  readonly #options: MemberProofsOptions;

  constructor(options: MemberProofsOptions) {
    this.#options = options;
  }

  /** Completes the greeting with which this member opens a connection to an address, or answers one that it has accepted. */
  greet(greeting: Hello, to: Address | Hello): Hello {
    const { primitives, key, access } = this.#options;
    if (typeof to !== "string" && to.role !== "member") return greeting;
    if (typeof to === "string" && access.isRequired && this.#areAbleAt(to))
      return { ...greeting, challenge: this.#challenge(to) };
    return { ...greeting, credential: oldProof(primitives, key, greeting) };
  }

  /**
   * This member's answer to a greeting that must be proven; undefined if its sender can't answer a challenge. It has no
   * proof if the connection was meant for another member: a process at that one's address could have passed the greeting
   * on, to be taken for this one and to speak in the opener's name.
   */
  challenge(greeting: Hello, to: Hello): Hello | undefined {
    const { primitives, key, access } = this.#options;
    const isAble = to.challenge !== undefined || (access.isRequired && this.#isAble(to.instance));
    if (to.role !== "member" || !isAble) return undefined;
    const acceptor = { ...greeting, challenge: this.#challenge("") };
    if (!this.#isMeant(to.challenge?.dialled ?? "")) return acceptor;
    return { ...acceptor, credential: memberProof(primitives, key, { opener: to, acceptor, by: "acceptor" }) };
  }

  /** This member's proof, for the answer to the greeting `own`. */
  prove(own: Hello, answer: Hello): Proof {
    const { primitives, key } = this.#options;
    return { kind: "proof", proof: memberProof(primitives, key, { opener: own, acceptor: answer, by: "opener" }) };
  }

  /** Whether the member that has opened a connection has proven itself. `own`: the answer that contained a challenge. */
  isProvenOpener(opener: Hello, own: Hello | undefined): boolean {
    if (own === undefined) return this.#isProvenAsOld(opener);
    const { primitives, key } = this.#options;
    const proof = memberProof(primitives, key, { opener, acceptor: own, by: "opener" });
    return isSameProof(proof, opener.credential);
  }

  /** Whether the member that has answered this one's greeting `own` has proven itself. */
  isProvenAcceptor(acceptor: Hello, own: Hello | undefined): boolean {
    if (acceptor.challenge === undefined || own === undefined)
      return own?.challenge === undefined && this.#isProvenAsOld(acceptor);
    const { primitives, key } = this.#options;
    return isSameProof(memberProof(primitives, key, { opener: own, acceptor, by: "acceptor" }), acceptor.credential);
  }

  #isProvenAsOld(hello: Hello): boolean {
    const { primitives, key } = this.#options;
    return !this.#isAble(hello.instance) && isSameProof(oldProof(primitives, key, hello), hello.credential);
  }

  /** Whether this member can be meant by an address: it has published it, or no other one has. */
  #isMeant(dialled: Address): boolean {
    const there = this.#options.access.members().filter(({ address }) => address === dialled);
    return there.length === 0 || there.some(({ instance }) => instance === this.#options.facts.options.instance);
  }

  #isAble(instance: number): boolean {
    return this.#options.facts.gossip.get(instance, proofKey) !== undefined;
  }

  /** Whether the members that may be at this address answer challenges: all of them, if none has published it. */
  #areAbleAt(to: Address): boolean {
    const all = this.#options.access.members();
    const there = all.filter(({ address }) => address === to);
    return (there.length > 0 ? there : all).every(({ instance }) => this.#isAble(instance));
  }

  #challenge(dialled: Address): Challenge {
    return { random: this.#options.entropy(CHALLENGE_BYTES), dialled };
  }
}

/**
 * How members authenticate each other when a connection begins (I158, decision 50). Each greeting contains a challenge,
 * and each proof covers both greetings.
 *
 * Older releases know only a proof that is the same on every connection. That proof is sent to a member, and accepted
 * from it, only as long as the member has not published the fact that it supports challenges. An attacker can't retract
 * that fact, so the old proof stops working for each member once it is upgraded.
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

  /**
   * Adds to this member's `greeting` what is needed to authenticate a connection between members. Each side must prove
   * that it has the cluster's shared key.
   *
   * If this member opens the connection, and knows from gossip that the other side has the key, the greeting gets a
   * challenge: random bytes that the other side's proof must cover. Otherwise it gets this member's *fixed* proof, which
   * is the same on every connection.
   *
   * `to` is the address to which this member is opening a connection, or the other side's greeting if this member has
   * accepted it. A greeting to a client or joining node is returned unchanged.
   */
  greet(greeting: Hello, to: Address | Hello): Hello {
    const { primitives, key, access } = this.#options;
    if (typeof to !== "string" && to.role !== "member") return greeting;
    if (typeof to === "string" && access.isRequired && this.#areAbleAt(to))
      return { ...greeting, challenge: this.#challenge(to) };
    return { ...greeting, credential: oldProof(primitives, key, greeting) };
  }

  /**
   * Builds this member's response to `to`, the greeting of a member that has opened a connection to it (the opener).
   * The response has a challenge: random bytes that the opener must include in its proof that it has the cluster's
   * shared key. Returns undefined if the opener does not support challenges.
   *
   * The response normally contains this member's own proof too. It does not if the opener meant to connect to a third
   * member's address. An attacker at that address could have relayed the greeting here, in order to get a valid proof
   * and pass it back to the opener.
   */
  challenge(greeting: Hello, to: Hello): Hello | undefined {
    const { primitives, key, access } = this.#options;
    const isAble = to.challenge !== undefined || (access.isRequired && this.#isAble(to.instance));
    if (to.role !== "member" || !isAble) return undefined;
    const acceptor = { ...greeting, challenge: this.#challenge("") };
    if (!this.#isMeant(to.challenge?.dialled ?? "")) return acceptor;
    return { ...acceptor, credential: memberProof(primitives, key, { opener: to, acceptor, by: "acceptor" }) };
  }

  /**
   * Computes this member's proof that it has the cluster's shared key, on a connection that it has opened with the
   * greeting `own`. `answer` is the other side's greeting. The proof covers the random challenges in both, so it is
   * valid only on this connection.
   */
  prove(own: Hello, answer: Hello): Proof {
    const { primitives, key } = this.#options;
    return { kind: "proof", proof: memberProof(primitives, key, { opener: own, acceptor: answer, by: "opener" }) };
  }

  /**
   * Whether the member that opened a connection has proved that it has the cluster's shared key. `own` is this member's
   * greeting with its random challenge. It is undefined if none was sent, in which case the fixed proof is checked.
   */
  isProvenOpener(opener: Hello, own: Hello | undefined): boolean {
    if (own === undefined) return this.#isProvenAsOld(opener);
    const { primitives, key } = this.#options;
    const proof = memberProof(primitives, key, { opener, acceptor: own, by: "opener" });
    return isSameProof(proof, opener.credential);
  }

  /**
   * Whether the member that accepted a connection has proved in its greeting that it has the cluster's shared key.
   * `own` is the greeting with which this member opened the connection.
   */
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

  /**
   * Whether a connection to the address `dialled` can be meant for this member. That is so if this member has published
   * that address, or if no member has.
   */
  #isMeant(dialled: Address): boolean {
    const there = this.#options.access.members().filter(({ address }) => address === dialled);
    return there.length === 0 || there.some(({ instance }) => instance === this.#options.facts.options.instance);
  }

  #isAble(instance: number): boolean {
    return this.#options.facts.gossip.get(instance, proofKey) !== undefined;
  }

  /**
   * Whether every member that may be at this address supports authentication by a random challenge for each connection,
   * instead of only the fixed proof. If no member has published the address, any member could be
   * there, so all of them must.
   */
  #areAbleAt(to: Address): boolean {
    const all = this.#options.access.members();
    const there = all.filter(({ address }) => address === to);
    return (there.length > 0 ? there : all).every(({ instance }) => this.#isAble(instance));
  }

  #challenge(dialled: Address): Challenge {
    return { random: this.#options.entropy(CHALLENGE_BYTES), dialled };
  }
}

/** What this node keeps to prove who it is: as a joiner its token, as a member the key that all members have. */
import { derivedKey, MEMBER_KEY_BYTES } from "../../access/member-proof.js";
import type { Primitives } from "../../base/primitives.js";
import { wait, type Task } from "../../base/task.js";
import type { Identity } from "../api/identity.js";
import type { AccessOptions } from "./start-options.js";

export class OwnCredentials {
  readonly #primitives: Primitives;
  readonly #options: AccessOptions | undefined;
  #memberKey: Uint8Array | undefined;

  constructor(primitives: Primitives, options: AccessOptions | undefined) {
    this.#primitives = primitives;
    this.#options = options;
    this.#memberKey = options?.memberKey;
  }

  /** Undefined where members prove nothing. */
  keyOf({ secret }: Identity): Uint8Array | undefined {
    return this.#options && (this.#memberKey ?? derivedKey(this.#primitives, secret));
  }

  get joinToken(): string | undefined {
    return this.#options?.joinToken;
  }

  /** A founder draws the key. */
  draw(entropy: (count: number) => Uint8Array): Uint8Array | undefined {
    return this.#options && entropy(MEMBER_KEY_BYTES);
  }

  /** Writes the key to disk, before this node takes part in the cluster. Gives false if that fails. */
  *keep(key: Uint8Array | undefined): Task<boolean> {
    const options = this.#options;
    if (options === undefined || key === undefined) return true;
    this.#memberKey = key;
    return yield* wait<boolean>((done) => options.keepMemberKey(key, done));
  }
}

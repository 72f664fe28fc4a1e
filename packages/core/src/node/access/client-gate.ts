/** The one place where the peer port asks whether a client has the right that its message needs (I156). */
import type { AccessControl } from "../../access/access-control.js";
import {
  everyone,
  noScopeText,
  refusalOf,
  refusalOfTransaction,
  refusalText,
  refusalTexts,
  scopeOf,
  type Caller,
  type Needs,
} from "../../access/rights.js";
import { fail, type Outcome } from "../../base/failure.js";
import { BucketNames, SLASH } from "../../base/key-id.js";
import type { Log } from "../../ports/log.js";
import type { Link } from "../../ports/network.js";
import { rightsFor } from "../../wire/put-messages.js";
import { descriptors, type Hello, type Message } from "../../wire/messages.js";
import { rightsToFind } from "../../wire/range-messages.js";
import { rightsToWatch } from "../../wire/watch-messages.js";
import type { Names } from "../api/names.js";
import type { Environment } from "../environment.js";
import { credentialOf } from "./access.js";

export class ClientGate {
  readonly #access: AccessControl;
  readonly #buckets: BucketNames;
  readonly #log: Log;
  readonly #names: Names;
  /** By the greeting of their connection. */
  readonly #callers = new WeakMap<Hello, Caller>();

  constructor({ access, primitives, log }: Pick<Environment, "access" | "primitives" | "log">, names: Names) {
    this.#access = access;
    this.#buckets = new BucketNames(primitives);
    this.#log = log;
    this.#names = names;
  }

  /**
   * Returns the message, or why it is refused. A request for the conflicts of all buckets is limited to one bucket if
   * the client has rights on that one only.
   */
  pass(message: Message, { hello: from, certified }: Link): Message | Outcome<never> {
    if (!this.#access.isRequired) return message;
    const { needs } = descriptors[message.kind];
    if (needs === undefined) return message;
    const known = this.#callers.get(from);
    const caller = known ?? this.#access.identify(credentialOf(from, certified));
    if (caller === everyone) return message;
    if (caller !== undefined && caller !== known) this.#callers.set(from, caller);
    const isOverAll = message.kind === "client-conflicts" && message.bucket === "";
    if (isOverAll && caller?.isValid === true) {
      const scope = scopeOf(caller, ["list"], undefined);
      return scope === undefined
        ? this.#refuse("forbidden", message, from, noScopeText(caller, ["list"], undefined))
        : { ...message, bucket: scope.bucket ?? "", tableBucket: scope.tableBucket };
    }
    const bucket = this.#bucketOf(message);
    const refused = message.kind === "transact" ? refusalOfTransaction(caller, message.operations) : undefined;
    if (refused !== undefined) return this.#refuse(refused.code, message, from, refused.detail);
    const needed = needsOf(message) ?? needs;
    const refusal = refusalOf(caller, needed, bucket);
    if (refusal !== undefined) return this.#refuse(refusal, message, from, refusalText(refusal, needed));
    if (message.kind === "client-set-bucket" || message.kind === "client-delete-bucket")
      this.#log("info", "audit", { door: "peer", by: caller?.name, name: from.name, message: message.kind, bucket });
    if (message.kind === "transact") return this.#names.transaction(caller?.name ?? "", message);
    if (message.kind === "put") return this.#names.put(caller?.name ?? "", message);
    if (message.kind === "client-puts") return this.#names.puts(caller?.name ?? "", message);
    return message;
  }

  #refuse(
    code: "unauthorized" | "forbidden",
    { kind }: Message,
    { name }: Hello,
    detail = refusalTexts[code],
  ): Outcome<never> {
    this.#access.denied({ door: "peer", name, message: kind, why: code });
    return fail(code, detail);
  }

  #bucketOf(message: Message): string | undefined {
    if ("bucket" in message) return message.bucket;
    if (!("id" in message)) return undefined;
    // An id without a slash names no bucket, and no right covers it.
    return message.id.includes(SLASH) ? this.#buckets.of(message.id) : "";
  }
}

/** For messages whose fields decide which rights they need. */
function needsOf(message: Message): Needs | undefined {
  if (message.kind === "put") return rightsFor(message);
  if (message.kind === "client-find") return rightsToFind(message);
  return message.kind === "client-watch" ? rightsToWatch(message) : undefined;
}

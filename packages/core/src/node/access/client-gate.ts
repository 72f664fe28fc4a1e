/** The single place where the peer protocol checks that a client has the permissions that its message needs (I156). */
import type { AccessControl } from "../../access/access-control.js";
import {
  askerOf,
  everyone,
  noScopeText,
  refusalOf,
  refusalOfTransaction,
  refusalText,
  scopeOf,
  withWriterOf,
  type Caller,
  type Needs,
  type Refusal,
} from "../../access/rights.js";
import { fail, type Outcome } from "../../base/failure.js";
import { BucketNames, namesOf, SLASH } from "../../base/key-id.js";
import type { Keys } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";
import type { Log } from "../../ports/log.js";
import type { Link } from "../../ports/network.js";
import { rightsFor } from "../../wire/put-messages.js";
import { descriptors, type Hello, type Message } from "../../wire/messages.js";
import { keysToQuery, rightsToQuery } from "../../wire/query-messages.js";
import { keysToFind, rightsToFind } from "../../wire/range-messages.js";
import { subscriptionRequestOf } from "../api/subscriptions.js";
import { keysToWatch, rightsToWatch } from "../../wire/watch-messages.js";
import type { Names } from "../api/names.js";
import type { Environment } from "../environment.js";
import { purgeScopeOf } from "../../versions/operation.js";
import { refusalOfValue, refusalOfValues, withResultLimit } from "../shares/demands.js";
import { whereFrom, credentialOf } from "./access.js";

const WHOLE_BUCKET: readonly Keys[] = [{ prefix: "" }];

type Greeted = Pick<Link, "hello" | "certified" | "inProcess">;

export class ClientGate {
  readonly #access: AccessControl;
  readonly #buckets: BucketNames;
  readonly #primitives: Primitives;
  readonly #log: Log;
  readonly #names: Names;
  /** Caches the authenticated caller of each connection. The key is the connection's greeting. */
  readonly #callers = new WeakMap<Hello, Caller>();

  constructor({ access, primitives, log }: Pick<Environment, "access" | "primitives" | "log">, names: Names) {
    this.#access = access;
    this.#buckets = new BucketNames(primitives);
    this.#primitives = primitives;
    this.#log = log;
    this.#names = names;
  }

  /**
   * Returns the connection's caller if the client has authenticated with a grant, and otherwise undefined. The grant
   * may have expired since.
   */
  userOf(link: Greeted): Caller | undefined {
    const caller = this.#access.isRequired ? this.#callerOf(link) : undefined;
    return caller?.isGrant === true ? caller : undefined;
  }

  /**
   * Checks a client's message against its permissions. Returns the message to handle, or the failure with which to
   * refuse it. The returned message may be adjusted: a write's idempotency key is scoped to the caller, and a request
   * for the conflicts of all buckets is limited to one bucket if the client has permissions only on that one.
   */
  pass(message: Message, link: Link): Message | Outcome<never> {
    if (!this.#access.isRequired) return message;
    const { hello: from, certified } = link;
    const { needs } = descriptors[message.kind];
    if (needs === undefined) return message;
    const caller = this.#callerOf(link);
    if (caller === everyone) return message;
    if (caller === undefined) {
      const detail = this.#access.grantProblem(credentialOf(from, certified)) ?? refusalText("unauthorized", needs);
      return this.#refuse("unauthorized", message, link, caller, detail);
    }
    const isOverAll = message.kind === "client-conflicts" && message.bucket === "";
    if (isOverAll && caller.isValid) {
      const scope = scopeOf(caller, ["list"], undefined);
      return scope === undefined
        ? this.#refuse("forbidden", message, link, caller, noScopeText(caller, ["list"], undefined))
        : { ...message, bucket: scope.bucket ?? "", tableBucket: scope.tableBucket };
    }
    const allowed = "lacksList" in message ? subscriptionRequestOf(caller, message) : undefined;
    if (allowed?.ok === false)
      return this.#refuse(allowed.failure.code as Refusal, message, link, caller, allowed.failure.detail);
    const bucket = this.#bucketOf(message);
    const refused = message.kind === "transact" ? refusalOfTransaction(caller, message.operations) : undefined;
    if (refused !== undefined) return this.#refuse(refused.code, message, link, caller, refused.detail);
    const needed = needsOf(message) ?? needs;
    for (const keys of caller.isGrant === true ? keysOf(this.#primitives, message) : WHOLE_BUCKET) {
      const refusal = refusalOf(caller, needed, bucket, keys);
      if (refusal !== undefined)
        return this.#refuse(refusal, message, link, caller, refusalText(refusal, needed, caller));
    }
    if ("explain" in message && message.explain === true && refusalOf(caller, "token") !== undefined)
      return this.#refuse("forbidden", message, link, caller, refusalText("forbidden", "token"));
    const tooLarge = caller.limits === undefined ? undefined : refusalOfSize(caller, message);
    if (tooLarge !== undefined) return tooLarge;
    if (needs === "configure")
      this.#log("info", "audit", {
        ...whereFrom(link),
        by: caller.name,
        name: from.name,
        message: message.kind,
        bucket,
      });
    if (message.kind === "transact") return this.#names.transaction(caller.name, withWriterOf(caller, message));
    if (message.kind === "put")
      return this.#names.put(caller.name, withWriterOf(caller, withResultLimit(caller, message)));
    if (message.kind === "client-puts") return this.#names.puts(caller.name, withWriterOf(caller, message));
    if (message.kind === "client-query")
      return { ...withWriterOf(caller, message), asker: askerOf(caller, message.bucket) };
    return allowed?.value ?? message;
  }

  #callerOf({ hello, certified, inProcess }: Greeted): Caller | undefined {
    // A program that embeds the node can read its data directory anyway, so only a token of its own choice limits it.
    if (inProcess !== undefined && hello.credential === undefined) return everyone;
    const known = this.#callers.get(hello);
    if (known !== undefined) return known;
    const caller = this.#access.identify(credentialOf(hello, certified));
    if (caller !== undefined && caller !== everyone) this.#callers.set(hello, caller);
    return caller;
  }

  #refuse(
    code: "unauthorized" | "forbidden",
    { kind }: Message,
    link: Link,
    caller: Caller | undefined,
    detail: string,
  ): Outcome<never> {
    this.#access.denied({ ...whereFrom(link), by: caller?.name, name: link.hello.name, message: kind, why: code });
    return fail(code, detail);
  }

  #bucketOf(message: Message): string | undefined {
    if ("bucket" in message) return message.bucket;
    if (!("id" in message)) return undefined;
    // A key's id is `bucket/key`. An id without a slash is treated as being in the bucket with the empty name, so that
    // a caller who is limited to certain buckets is refused.
    return message.id.includes(SLASH) ? this.#buckets.of(message.id) : "";
  }
}

/**
 * The keys that a message can reveal or change, which a grant must cover. A kind of message that is not listed here
 * needs a grant for its whole bucket (I1021).
 */
function keysOf(primitives: Primitives, message: Message): readonly Keys[] {
  switch (message.kind) {
    case "get":
    case "put": {
      if (!message.id.includes(SLASH)) return WHOLE_BUCKET;
      const { key } = namesOf(primitives, message.id);
      return [message.kind === "put" && purgeScopeOf(message.operation) === "prefix" ? { prefix: key } : { key }];
    }
    case "client-puts":
      return message.entries.length === 0
        ? WHOLE_BUCKET
        : message.entries.map(({ key }) => ({ key: primitives.text.decode(key, 0, key.length) }));
    case "client-range":
      return [{ key: message.key }];
    case "client-list":
    case "client-states":
    case "client-entries":
      return [{ prefix: message.prefix }];
    case "client-find":
      return [keysToFind(message)];
    case "client-query":
      return [keysToQuery(message)];
    case "client-watch":
      return [keysToWatch(message)];
    case "client-bucket":
      return ["none"];
    default:
      return WHOLE_BUCKET;
  }
}

function refusalOfSize(user: Caller, message: Message): Outcome<never> | undefined {
  if (message.kind === "put") return refusalOfValue(user, message);
  return message.kind === "transact" ? refusalOfValues(user, message.operations) : undefined;
}

/**
 * The permissions that a message needs if they depend on its fields. Undefined for all other messages, whose descriptor
 * says what they need.
 */
function needsOf(message: Message): Needs | undefined {
  if (message.kind === "put") return rightsFor(message);
  if (message.kind === "client-find") return rightsToFind(message);
  if (message.kind === "client-query") return rightsToQuery(message);
  return message.kind === "client-watch" ? rightsToWatch(message) : undefined;
}

/**
 * Checks a program's calls to its embedded node against the permissions of the token that it has passed to `open`
 * (I156). The calls about links to other clusters are checked in link-access.ts instead.
 */
import type { EmbeddedApi } from "@kvorum/client/internal";
import {
  ALL_BUCKETS,
  fail,
  keysToFind,
  keysToWatch,
  listConflictsIn,
  namesOf,
  refusalOf,
  refusalOfTransaction,
  refusalText,
  refusalTexts,
  rightsFor,
  rightsToFind,
  rightsToWatch,
  scopeOf,
  subscriptionRequestOf,
  withWriterOf,
  type Authorizer,
  type GetCommand,
  type Keys,
  type Needs,
  type NodeApi,
  type Outcome,
  type Primitives,
  type PutCommand,
  type Refusal,
  type Reply,
} from "@kvorum/core";

const ALL_KEYS: Keys = { prefix: "" };

interface Guarding extends Pick<NodeApi, "names"> {
  readonly access: Authorizer;
  readonly primitives: Primitives;
  readonly token: string | undefined;
}

/**
 * Wraps the API of an embedded node, so that the program's requests are checked against the permissions of `token`.
 * Without a token nothing is checked, because the program can read the data folder anyway.
 */
export function guardedApi(api: EmbeddedApi, { access, names, primitives, token }: Guarding): EmbeddedApi {
  if (token === undefined) return api;
  /** Calls `run` if the token has the permissions `needs` on these keys, and otherwise replies with an error. */
  const guard = <T>(needs: Needs, bucket: string, keys: Keys, reply: Reply<T>, run: () => void): void => {
    const caller = access.identify({ token });
    const refusal = refusalOf(caller, needs, bucket, keys);
    if (refusal === undefined) run();
    else reply(fail(refusal, access.grantProblem({ token }) ?? refusalText(refusal, needs, caller)));
  };
  const guardKey = <T>(
    needs: Needs,
    { id, explain }: GetCommand | PutCommand,
    reply: Reply<T>,
    run: () => void,
  ): void => {
    const { bucket, key } = namesOf(primitives, id);
    guard(needs, bucket, { key }, reply, explain === true ? () => guard("token", bucket, ALL_KEYS, reply, run) : run);
  };
  const callerName = (): string => access.identify({ token })?.name ?? "";
  const signed = <T extends Pick<PutCommand, "writer">>(write: T): T => withWriterOf(access.identify({ token }), write);
  return {
    cluster: () => api.cluster(),
    keyOf: (bucket, key, kind, sort) => api.keyOf(bucket, key, kind, sort),
    bucketConfig: (bucket) => api.bucketConfig(bucket),
    request: (id, options) => api.request(id, options),
    get: (request, command, reply) => {
      guardKey("read", command, reply, () => api.get(request, command, reply));
    },
    put: (request, command, reply) => {
      guardKey(rightsFor(command), command, reply, () =>
        api.put(request, names.put(callerName(), signed(command)), reply),
      );
    },
    transact: (command, options, reply) => {
      const refused = refusalOfTransaction(access.identify({ token }), command.operations);
      if (refused === undefined) api.transact(names.transaction(callerName(), signed(command)), options, reply);
      else reply(fail(refused.code, refused.detail));
    },
    watches: {
      // The permissions are checked again before the reply, because the token may be revoked while the watch waits.
      watch: (query, reply, hangup) => {
        const guarded = (run: () => void): void =>
          guard(rightsToWatch(query), query.bucket, keysToWatch(query), reply, run);
        guarded(() => api.watches.watch(query, (outcome) => guarded(() => reply(outcome)), hangup));
      },
    },
    subscriptions: {
      serve: (request, reply, hangup) => {
        const check = (): Outcome<typeof request> => subscriptionRequestOf(access.identify({ token }), request);
        const passed = check();
        if (!passed.ok) return reply(passed);
        const answer: typeof reply = (outcome) => {
          const still = check();
          reply(still.ok ? outcome : still);
        };
        api.subscriptions.serve(passed.value, answer, hangup);
      },
    },
    listKeys: (query, timeoutMs, reply) => {
      guard("list", query.bucket, { prefix: query.prefix ?? "" }, reply, () => api.listKeys(query, timeoutMs, reply));
    },
    ranges: {
      range: (query, options, reply) => {
        guard("read", query.bucket, { key: query.key }, reply, () => api.ranges.range(query, options, reply));
      },
      scan: (query, options, reply) => {
        guard(["list", "read"], query.bucket, { prefix: query.prefix ?? "" }, reply, () =>
          api.ranges.scan(query, options, reply),
        );
      },
    },
    find: (query, options, reply) => {
      guard(rightsToFind(query), query.bucket, keysToFind(query), reply, () => api.find(query, options, reply));
    },
    listConflicts: (query, timeoutMs, reply) => {
      const caller = access.identify({ token });
      const scope = caller && scopeOf(caller, ["list"], query.bucket);
      if (scope === undefined) refuse(refusalOf(caller, "credential") ?? "forbidden", reply);
      else listConflictsIn(api, scope, query, timeoutMs, reply);
    },
    listBuckets: (timeoutMs, reply) =>
      guard("list", ALL_BUCKETS, ALL_KEYS, reply, () => api.listBuckets(timeoutMs, reply)),
    readBucketConfig: (bucket, timeoutMs, reply) => {
      guard("read", bucket, "none", reply, () => api.readBucketConfig(bucket, timeoutMs, reply));
    },
    setBucketConfig: (bucket, change, reply, requester) => {
      guard("configure", bucket, ALL_KEYS, reply, () => api.setBucketConfig(bucket, change, reply, requester));
    },
    deleteBucket: (bucket, reply, requester) => {
      guard(["configure", "write"], bucket, ALL_KEYS, reply, () => api.deleteBucket(bucket, reply, requester));
    },
  };
}

function refuse<T>(refusal: Refusal, reply: Reply<T>): void {
  reply(fail(refusal, refusalTexts[refusal]));
}

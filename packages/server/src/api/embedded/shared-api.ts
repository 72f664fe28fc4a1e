/**
 * If a program has opened its embedded node with a grant, this applies the limits of the grant's user to its reads,
 * writes, lists and watches, such as how many may run at once. So one user cannot take more than a fair share of the
 * node (decision 93). Permissions are checked before this, in guarded-api.ts.
 */
import { systemClock, type EmbeddedApi } from "@kvorum/client/internal";
import {
  isGrant,
  PAGE_WORK,
  READ_WORK,
  refusalOfValue,
  refusalOfValues,
  withResultLimit,
  workOfPut,
  workOfTransaction,
  type Authorizer,
  type Caller,
  type NodeApi,
  type Reply,
  type Request,
  type Work,
} from "@kvorum/core";

interface Sharing extends Pick<NodeApi, "shares"> {
  readonly access: Authorizer;
  readonly token: string | undefined;
}

export function sharedApi(api: EmbeddedApi, { access, shares, token = "" }: Sharing): EmbeddedApi {
  if (!isGrant(token)) return api;
  let known: Caller | undefined;
  /**
   * The user for whom the grant was signed, which is remembered once it is known. Undefined until then: while the
   * cluster requires no credentials, or does not accept the grant.
   */
  const userNow = (): Caller | undefined => {
    const caller = known ?? access.identify({ token });
    return caller?.isGrant === true ? (known = caller) : undefined;
  };
  const inTurn = <T>(
    work: Work,
    timeoutMs: number,
    reply: Reply<T>,
    run: (leftMs: number, reply: Reply<T>) => void,
  ): void => {
    const user = userNow();
    if (user === undefined) return run(timeoutMs, reply);
    shares.inTurn(user, { ...work, timeoutMs }, reply, (answer, waitedMs) => run(timeoutMs - waitedMs, answer));
  };
  /**
   * Queues a request for one key until the limits of the grant's user let it start. The `Request` is created anew after
   * the wait, because the key's owners may have changed, and because the wait must not count as the node's latency.
   */
  const ofKey = <T>(
    work: Work,
    { key, deadlineAtMs }: Request,
    reply: Reply<T>,
    run: (request: Request, reply: Reply<T>) => void,
  ): void =>
    inTurn(work, deadlineAtMs - systemClock.monotonicMs(), reply, (timeoutMs, answer) =>
      run(api.request(key.id, { via: "embedded", timeoutMs }), answer),
    );
  return {
    ...api,
    get: (request, command, reply) => ofKey(READ_WORK, request, reply, (now, answer) => api.get(now, command, answer)),
    put: (request, command, reply) => {
      const user = userNow();
      const tooLarge = user && refusalOfValue(user, command);
      if (tooLarge !== undefined) return reply(tooLarge);
      ofKey(workOfPut(command), request, reply, (now, answer) =>
        api.put(now, user ? withResultLimit(user, command) : command, answer),
      );
    },
    transact: (command, options, reply) => {
      const user = userNow();
      const tooLarge = user && refusalOfValues(user, command.operations);
      if (tooLarge !== undefined) return reply(tooLarge);
      inTurn(workOfTransaction(command.operations), options.timeoutMs, reply, (timeoutMs, answer) =>
        api.transact(command, { ...options, timeoutMs }, answer),
      );
    },
    watches: {
      watch: (query, reply, hangup) => {
        const user = userNow();
        if (user === undefined) api.watches.watch(query, reply, hangup);
        else shares.watch(user, api.watches, query, reply, hangup);
      },
    },
    listKeys: (query, timeoutMs, reply) =>
      inTurn(PAGE_WORK, timeoutMs, reply, (leftMs, answer) => api.listKeys(query, leftMs, answer)),
    ranges: {
      range: (query, options, reply) =>
        inTurn(PAGE_WORK, options.timeoutMs, reply, (timeoutMs, answer) =>
          api.ranges.range(query, { ...options, timeoutMs }, answer),
        ),
      scan: (query, options, reply) =>
        inTurn(PAGE_WORK, options.timeoutMs, reply, (timeoutMs, answer) =>
          api.ranges.scan(query, { ...options, timeoutMs }, answer),
        ),
    },
    find: (query, options, reply) =>
      inTurn(PAGE_WORK, options.timeoutMs, reply, (timeoutMs, answer) =>
        api.find(query, { ...options, timeoutMs }, answer),
      ),
    listConflicts: (query, timeoutMs, reply) =>
      inTurn(PAGE_WORK, timeoutMs, reply, (leftMs, answer) => api.listConflicts(query, leftMs, answer)),
  };
}

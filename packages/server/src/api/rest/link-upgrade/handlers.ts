/**
 * The route at which another site opens a link's WebSocket. It always requires the link's token, even in a cluster that
 * otherwise requires no credentials (I652).
 */
import { LINK_PROTOCOL, tokenIdOf } from "@kvorum/core";
import { offers, upgradeProblem } from "../../../network/http/upgrades.js";
import { LINK_HEADER } from "../../../network/links/reasons.js";
import { LINK_PATH } from "../../../network/links/target.js";
import { whenCaughtUp, whenHeard } from "../caught-up.js";
import { credentialOf } from "../credentials.js";
import type { Exchange } from "../exchange.js";
import { ProblemError, type ProblemName } from "../problem.js";

/**
 * The route has no `operation`, its name in the metrics, so its requests do not count as clients' traffic. A stopping
 * node may wait until that traffic has ended, and another site that keeps reconnecting would delay it.
 */
const NO_TOKEN = "this is the WebSocket of links; it needs a token of `kvorum link invite`, as Authorization: Bearer";
const UNKNOWN_TOKEN =
  "no link here has this token: it is wrong or replaced, or the link was removed; `kvorum link invite` gives a new one";

export function handle(exchange: Exchange): void {
  const { api, request, response } = exchange;
  const { token } = credentialOf(request);
  response.setHeader(LINK_HEADER, LINK_PROTOCOL);
  if (token === undefined) throw refusal(exchange, "unauthorized", NO_TOKEN);
  if (api.node.isCaughtUp()) authorize(exchange, token);
  else whenCaughtUp(exchange, () => authorize(exchange, token));
}

/**
 * Upgrades the connection if a link has this token. This member may have missed a new link, so it catches up with a
 * majority before it says that the token is unknown (I520).
 */
function authorize(exchange: Exchange, token: string): void {
  const { links } = exchange.api.node;
  if (links.admit(token) !== undefined) return upgrade(exchange, token);
  const unknown = refusal(exchange, "unauthorized", UNKNOWN_TOKEN);
  if (tokenIdOf(token) === undefined) throw unknown;
  whenHeard(exchange, (heard) => {
    if (links.admit(token) !== undefined) upgrade(exchange, token);
    else exchange.fail(heard.ok ? unknown.problem : heard.failure);
  });
}

function upgrade(exchange: Exchange, token: string): void {
  const { api, request } = exchange;
  const unfit = upgradeProblem(request, LINK_PATH);
  if (unfit !== undefined) throw refusal(exchange, "bad-parameter", unfit);
  if (!offers(request, LINK_PROTOCOL))
    throw refusal(
      exchange,
      "link-refused",
      `this site speaks the subprotocol ${LINK_PROTOCOL}, which the caller does not offer`,
    );
  if (api.linkTransport === undefined) throw new ProblemError("not-supported", "this node accepts no links");
  exchange.awaits(api.linkTransport.acceptor(), (accept) => {
    // `acceptor()` had to be awaited, since it loads the WebSocket library on demand. Meanwhile the node may have begun
    // to stop, or the link may have been removed, so both are checked again.
    exchange.refuseIfStopping();
    const take = api.node.links.admit(token);
    if (take === undefined) throw refusal(exchange, "unauthorized", UNKNOWN_TOKEN);
    const problem = accept(request, take);
    if (problem !== undefined) throw refusal(exchange, "bad-parameter", problem);
    exchange.upgraded();
  });
}

/** Writes a denial to the audit log, and returns its error. */
function refusal({ api, request }: Exchange, why: ProblemName, detail: string): ProblemError {
  api.access.denied({
    door: "http",
    from: request.socket.remoteAddress,
    method: request.method,
    path: LINK_PATH,
    why,
  });
  return new ProblemError(why, detail);
}

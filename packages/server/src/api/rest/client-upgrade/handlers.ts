/**
 * The route at which the client library opens its WebSocket, for example from a web page. The client's token comes in
 * its first frame on that WebSocket, so HTTP headers and cookies give no access (I1040).
 */
import { offers, upgradeProblem } from "../../../network/http/upgrades.js";
import { CLIENT_PATH, CLIENT_PROTOCOL } from "../../websocket/web-clients.js";
import type { Exchange } from "../exchange.js";
import { ProblemError } from "../problem.js";

/**
 * The route that opens a client's WebSocket. It has no name in the metrics (`operation`), so the upgrade itself is not
 * counted there. The requests that then come over the WebSocket are.
 */
const OTHER_PROTOCOL = `this node speaks the subprotocol ${CLIENT_PROTOCOL}, which the client does not offer`;

export function handle(exchange: Exchange): void {
  const { api, request, connection } = exchange;
  const unfit = upgradeProblem(request, CLIENT_PATH) ?? (offers(request, CLIENT_PROTOCOL) ? undefined : OTHER_PROTOCOL);
  if (unfit !== undefined) throw new ProblemError("bad-parameter", unfit);
  if (api.webClients === undefined) throw new ProblemError("not-supported", "this node accepts no WebSockets");
  exchange.awaits(api.webClients.acceptor(), (accept) => {
    exchange.refuseIfStopping();
    const problem = accept(request, connection);
    if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
    exchange.upgraded();
  });
}

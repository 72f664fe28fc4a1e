/** The route at which the client library opens its WebSocket. */
import { CLIENT_PATH, CLIENT_PROTOCOL } from "../../websocket/web-clients.js";
import { problems } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

export const clientUpgradeOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: CLIENT_PATH,
    needs: "nothing",
    ignoresQuery: true,
    handle: handlers.handle,
    operationId: "connectClient",
    tags: ["node"],
    summary: "Open the WebSocket that the TypeScript client uses for a URL. The token is sent in the first frame",
    responses: {
      "101": { description: `The connection switches to the subprotocol ${CLIENT_PROTOCOL}` },
      ...problems("bad-parameter", "forbidden", "stopping"),
    },
  },
];

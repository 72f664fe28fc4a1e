/** The route at which the client library opens its WebSocket, as OpenAPI describes it. */
import { CLIENT_PATH, CLIENT_PROTOCOL } from "../../websocket/web-clients.js";
import { problems, type OperationDescription } from "../openapi/responses.js";

export const clientUpgradeOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: CLIENT_PATH,
    operationId: "connectClient",
    tags: ["node"],
    summary: "Open the WebSocket that the TypeScript client uses for a URL. The token is sent in the first frame",
    responses: {
      "101": { description: `The connection switches to the subprotocol ${CLIENT_PROTOCOL}` },
      ...problems("bad-parameter", "forbidden", "stopping"),
    },
  },
];

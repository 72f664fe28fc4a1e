/** The WebSocket of links, as OpenAPI describes it. */
import { LINK_PROTOCOL } from "@kvorum/core";
import { LINK_PATH } from "../../../links/target.js";
import { problems, type OperationDescription } from "../openapi/responses.js";

export const linkUpgradeOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: LINK_PATH,
    operationId: "connectLink",
    tags: ["cluster"],
    summary:
      "The WebSocket that a linked site opens. It needs the link's token, also in a cluster that asks for no others",
    responses: {
      "101": { description: `The connection goes on with the subprotocol ${LINK_PROTOCOL}` },
      ...problems("bad-parameter", "link-refused", "quorum-not-met", "stopping"),
    },
  },
];

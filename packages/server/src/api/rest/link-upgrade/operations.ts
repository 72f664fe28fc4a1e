/** The route at which another cluster opens the WebSocket of a link. */
import { LINK_PROTOCOL } from "@kvorum/core";
import { LINK_PATH } from "../../../network/links/target.js";
import { problems } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

export const linkUpgradeOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: LINK_PATH,
    needs: "nothing",
    ignoresQuery: true,
    handle: handlers.handle,
    operationId: "connectLink",
    tags: ["cluster"],
    summary:
      "Open the WebSocket that a linked site uses. It requires the link's token, even if the cluster does not " +
      "otherwise require authentication",
    responses: {
      "101": { description: `The connection switches to the subprotocol ${LINK_PROTOCOL}` },
      ...problems("bad-parameter", "link-refused", "quorum-not-met", "stopping"),
    },
  },
];

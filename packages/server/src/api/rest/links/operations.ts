/** The operations about links to other clusters. */
import { memberInPath } from "../openapi/parameters.js";
import { json, jsonContent, oneOf, problems } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

const tags = ["links"];
const parameters = [{ ...memberInPath, description: "This site's name for the link" }];
const changed = ["bad-parameter", "quorum-not-met", "storage-failed"] as const;

export const linkOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/links",
    needs: "observe",
    metric: "links",
    handle: handlers.list,
    operationId: "listLinks",
    tags,
    summary: "List the cross-cluster replication links and their states",
    responses: { "200": json("LinkList", "The links, by name"), ...problems() },
  },
  {
    method: "PUT",
    path: "/v1/links/:name",
    needs: "administer",
    metric: "links",
    handle: handlers.changing(handlers.put),
    operationId: "putLink",
    tags,
    summary:
      "Invite another site, or connect to a site that invited this one. Repeat the request to renew the token or " +
      "change the address",
    parameters,
    requestBody: { required: true, content: oneOf("LinkInvitation", "LinkOrder") },
    responses: {
      "200": json("NewLink", "The link"),
      ...problems(...changed, "too-large", "link-refused", "bucket-linked"),
    },
  },
  {
    method: "DELETE",
    path: "/v1/links/:name",
    needs: "administer",
    metric: "links",
    handle: handlers.changing(handlers.remove),
    operationId: "removeLink",
    tags,
    summary: "Remove a link at this site, and revoke its token. The buckets keep their keys",
    parameters,
    responses: { "204": { description: "The link was removed" }, ...problems(...changed, "not-found") },
  },
  {
    method: "POST",
    path: "/v1/links/:name/resync",
    needs: "administer",
    metric: "links",
    handle: handlers.changing(handlers.resync),
    operationId: "resyncLink",
    tags,
    summary: "Compare all keys again. A link that has diverged requires merge",
    parameters,
    requestBody: { required: false, content: jsonContent("ResyncOrder") },
    responses: {
      "200": json("LinkStatus", "The resync has started"),
      ...problems(...changed, "not-found", "link-refused"),
    },
  },
];

/** The operations about links to other clusters, as OpenAPI describes them. */
import { memberInPath } from "../openapi/parameters.js";
import { json, jsonContent, oneOf, problems, type OperationDescription } from "../openapi/responses.js";

const tags = ["links"];
const parameters = [{ ...memberInPath, description: "This site's name for the link" }];
const changed = ["bad-parameter", "quorum-not-met", "storage-failed"] as const;

export const linkOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/links",
    operationId: "listLinks",
    tags,
    summary: "List the cross-cluster replication links and their states",
    responses: { "200": json("LinkList", "The links, by name"), ...problems() },
  },
  {
    method: "put",
    path: "/v1/links/{name}",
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
    method: "delete",
    path: "/v1/links/{name}",
    operationId: "removeLink",
    tags,
    summary: "Remove a link at this site, and revoke its token. The buckets keep their keys",
    parameters,
    responses: { "204": { description: "The link was removed" }, ...problems(...changed, "not-found") },
  },
  {
    method: "post",
    path: "/v1/links/{name}/resync",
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

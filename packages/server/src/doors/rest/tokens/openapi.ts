/** The operations about tokens, as OpenAPI describes them. */
import { json, jsonContent, problems, type OperationDescription } from "../openapi/responses.js";
import { memberInPath } from "../openapi/parameters.js";

const tags = ["access"];
const created = problems("bad-parameter", "too-large", "quorum-not-met", "storage-failed");

export const tokenOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/tokens",
    operationId: "listTokens",
    tags,
    summary: "The tokens that are valid, without their secrets",
    responses: { "200": json("TokenList", "The tokens"), ...problems("overloaded", "quorum-not-met") },
  },
  {
    method: "post",
    path: "/v1/tokens",
    operationId: "createToken",
    tags,
    summary: "Create a token for a program or a person",
    requestBody: { required: true, content: jsonContent("TokenOrder") },
    responses: { "201": json("NewToken", "The token"), ...created },
  },
  {
    method: "delete",
    path: "/v1/tokens/{name}",
    operationId: "revokeToken",
    tags,
    summary: "Revoke a token, also on connections that are open",
    parameters: [{ ...memberInPath, description: "The token's name or id" }],
    responses: {
      "200": json("RevokedTokens", "It is revoked"),
      ...problems("not-found", "quorum-not-met", "storage-failed"),
    },
  },
  {
    method: "post",
    path: "/v1/join-tokens",
    operationId: "createJoinToken",
    tags,
    summary: "Create a token with which one node may join, once and under this name",
    requestBody: { required: true, content: jsonContent("JoinTokenOrder") },
    responses: { "201": json("NewToken", "The token"), ...created },
  },
];

/** The operations on subscriptions. */
import { bucketInPath, memberInPath, query, siblingsOfItems } from "../openapi/parameters.js";
import { json, jsonContent, problems } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

const tags = ["subscriptions"];
const path = "/v1/subscriptions/:bucket/:name";
const parameters = [bucketInPath, { ...memberInPath, description: "The subscription's name" }];
const usual = ["bad-parameter", "quorum-not-met", "overloaded", "stopping"] as const;

export const subscriptionOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/subscriptions",
    needs: "observe",
    handle: handlers.list,
    operationId: "listSubscriptions",
    tags,
    summary: "List the subscriptions, with their backlogs and failing keys",
    parameters: [query("bucket", "List only this bucket's subscriptions", { type: "string" })],
    responses: { "200": json("SubscriptionList", "The subscriptions"), ...problems(...usual) },
  },
  {
    method: "PUT",
    path,
    // The next two routes also need the permission `list`, unless the subscription follows a single key, because its
    // changes reveal which keys exist. The node checks that, since it knows what a stored subscription follows.
    needs: "read",
    handle: handlers.open,
    operationId: "openSubscription",
    tags,
    summary: "Create a subscription unless it exists. Without a key, this also requires the list permission",
    parameters,
    requestBody: { required: false, content: jsonContent("SubscriptionOrder") },
    responses: {
      "204": { description: "The subscription exists" },
      ...problems(...usual, "exists", "subscription-ended", "storage-failed", "too-large"),
    },
  },
  {
    method: "POST",
    path: `${path}/changes`,
    needs: "read",
    handle: handlers.work,
    operationId: "workOnSubscription",
    tags,
    summary: "Report on the changes that this worker has, and get more",
    parameters: [
      ...parameters,
      query("wait", "How long to wait for a change: milliseconds, or a duration, up to the default of 5s", {
        type: "string",
      }),
      siblingsOfItems,
    ],
    requestBody: { required: false, content: jsonContent("WorkReport") },
    responses: {
      "200": json("Work", "The changes that are now leased to this worker, which may be none"),
      ...problems(...usual, "not-found", "subscription-ended", "too-large"),
    },
  },
  {
    method: "DELETE",
    path,
    needs: "configure",
    handle: handlers.remove,
    operationId: "deleteSubscription",
    tags,
    summary: "Delete a subscription with its backlog",
    parameters,
    responses: {
      "204": { description: "The subscription is deleted" },
      ...problems(...usual, "not-found", "storage-failed"),
    },
  },
];

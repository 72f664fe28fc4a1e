/**
 * Helpers for testing programs that use Kvorum: a real cluster on this machine, a stand-in for DynamoDB Local, and the
 * test helpers of `@kvorum/client`.
 * @packageDocumentation
 */
export * from "@kvorum/client/testing";
export { ClusterNode, type ClusterNodePlan } from "./testing/cluster-node.js";
export { LocalCluster, startCluster, type StartClusterOptions } from "./testing/start-cluster.js";
export { startDynamoDB, type LocalDynamoDB, type StartDynamoDBOptions } from "./testing/start-dynamodb.js";

/** What a test gives to `connect`. The project `url-outside` runs the client's tests once more, with the nodes' URLs in place of their peer ports. */
import type { ClusterNode } from "kvorum/testing";
import type { KvorumNode } from "./node.js";

export const isOverUrl = process.env["KVORUM_TEST_URL"] !== undefined;

export function seedOf(node: KvorumNode | ClusterNode): string {
  if ("peer" in node) return isOverUrl ? node.http.url : node.peer;
  return isOverUrl ? `http://${node.http}` : node.address;
}

export function seedsOf({ nodes }: { readonly nodes: readonly (KvorumNode | ClusterNode)[] }): string[] {
  return nodes.map(seedOf);
}

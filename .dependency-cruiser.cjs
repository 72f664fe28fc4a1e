/** Who may import whom (each package's INTERNALS.md). Types count as imports. `test/structure.test.ts` shows that each rule can fail. */
const rooms = "access|ring|replication|quorum|versions|gossip|merkle|ordering";
/** The one place where ports get their adapters. */
const composition = "^packages/server/src/runtime/(run-node\\.ts$|stages/)";

/** The folders and files of `core/src/node`, from the bottom up: each may import only itself and those before it. */
const nodeOrder = [
  "api/",
  "environment\\.ts$",
  "jobs\\.ts$",
  "rpc/",
  "membership/",
  "shares/",
  "access/",
  "replica/",
  "receipts/",
  "order/",
  "expiry/",
  "consensus/",
  "backups/",
  "streams/",
  "boot/",
  "handoff/",
  "tombstones/",
  "anti-entropy/",
  "rebalancing/",
  "fast-path/",
  "plans/",
  "quorums/",
  "writes/",
  "updates/",
  "conflicts/",
  "requests/",
  "ranges/",
  "lists/",
  "indexes/",
  "transactions/",
  "watch/",
  "feeds/",
  "links/",
  "admin/",
  "subscriptions/",
  "(client-service|dispatch)\\.ts$",
  "compose/",
  "lifecycle\\.ts$",
  "node\\.ts$",
  "start/",
  "migration/",
];
const inNode = (places) => `^packages/core/src/node/(${places.join("|")})`;

/** The folders of `server/src`, from the bottom up, with the same rule. */
const serverOrder = [
  "base/",
  "values/",
  "config/",
  "observability/",
  "network/",
  "storage/",
  "backups/",
  "dynamodb/model/",
  "dynamodb/catalog/",
  "dynamodb/api/",
  "conflicts/",
  "api/",
  "runtime/",
  "terminal/",
  "rest-client/",
  "import-export/",
  "live-restore/",
  "cli/",
  "testing/",
];
const inServer = (places) => `^packages/server/src/(${places.join("|")})`;
const apis = ["api/", "conflicts/", "dynamodb/"];

/** The layers of `client/src`, from the bottom up, with the same rule. The last ones are its entry points. */
const clientOrder = [
  "base/",
  "port/",
  "connection/",
  "values/",
  "transports/",
  "options/",
  "calls/",
  "kinds/",
  "editing/",
  "handles/",
  "(adapters|react|testing|yjs)/|[^/]+\\.ts$",
];
const inClient = (places) => `^packages/client/src/(${places.join("|")})`;

module.exports = {
  forbidden: [
    {
      name: "everything-resolves",
      comment: "an import that leads nowhere would pass every other rule",
      severity: "error",
      from: {},
      to: { couldNotResolve: true },
    },
    {
      name: "core-has-no-dependencies",
      severity: "error",
      from: { path: "^packages/core/src" },
      to: { pathNot: "^packages/core/src" },
    },
    {
      name: "base-imports-only-base",
      severity: "error",
      from: { path: "^packages/core/src/base/" },
      to: { pathNot: "^packages/core/src/base/" },
    },
    {
      name: "rooms-import-only-base",
      comment: "node/ brings the rooms together",
      severity: "error",
      from: { path: `^packages/core/src/(${rooms})/` },
      to: { pathNot: "^packages/core/src/($1|base)/" },
    },
    {
      name: "merging-imports-only-versions-and-base",
      comment: "so that clients and the console can use it without a node",
      severity: "error",
      from: { path: "^packages/core/src/merging/" },
      to: { pathNot: "^packages/core/src/(merging|versions|base)/" },
    },
    ...["copies", "read", "sequences", "record", "values"].map((folder, at, all) => ({
      name: `merging-${folder}-imports-only-downward`,
      comment: "each folder of the merge can be read without those above it",
      severity: "error",
      from: { path: `^packages/core/src/merging/${folder}/` },
      to: { path: `^packages/core/src/merging/(${["write", ...all.slice(0, at)].join("|")})/` },
    })),
    {
      name: "consensus-imports-only-merging-versions-and-base",
      comment: "its rules are pure, so that a model can check them without a node",
      severity: "error",
      from: { path: "^packages/core/src/consensus/" },
      to: { pathNot: "^packages/core/src/((consensus|merging|versions|base)/|receipts/earlier-attempt\\.ts$)" },
    },
    {
      name: "receipts-import-only-ports-wire-and-base",
      comment: "the journal knows neither dots nor ballots",
      severity: "error",
      from: { path: "^packages/core/src/receipts/" },
      to: { pathNot: "^packages/core/src/(receipts|ports|wire|base)/" },
    },
    {
      name: "feeds-import-only-base",
      comment: "and the encodings of fields, so that the rules of change feeds are pure",
      severity: "error",
      from: { path: "^packages/core/src/feeds/" },
      to: { pathNot: "^packages/core/src/((feeds|base)/|wire/(codec-parts|fields)\\.ts$)" },
    },
    {
      name: "feeds-and-subscriptions-know-no-links",
      comment: "what links and subscriptions share belongs in feeds/",
      severity: "error",
      from: { path: inNode(["feeds/", "subscriptions/"]) },
      to: { path: "^packages/core/src/(node/)?links/" },
    },
    {
      name: "links-import-only-feeds-versions-and-base",
      comment: "the encodings of fields and the protocol version, so that the rules of links are pure",
      severity: "error",
      from: { path: "^packages/core/src/links/" },
      to: { pathNot: "^packages/core/src/((links|feeds|versions|base)/|wire/(codec-parts|fields|protocol)\\.ts$)" },
    },
    {
      name: "resolution-imports-only-merging-and-base",
      comment: "the console runs it in a browser",
      severity: "error",
      from: { path: "^packages/core/src/resolution/" },
      to: { pathNot: "^packages/core/src/(resolution|merging|base)/" },
    },
    {
      name: "wire-and-ports-import-only-base",
      comment:
        "and each other, ballots, which the messages about registers name, and what the storage port's order consists of",
      severity: "error",
      from: { path: "^packages/core/src/(wire|ports)/" },
      to: {
        pathNot:
          "^packages/core/src/((wire|ports|base)/|(consensus/ballot|feeds/(cursor-codec|feed|limits)|links/limits|ordering/(span|sorted-set))\\.ts$)",
      },
    },
    ...nodeOrder.slice(0, -1).map((place, at) => ({
      name: "node-imports-downwards",
      comment: "the folders of node/ have an order (nodeOrder), and each uses only those below it",
      severity: "error",
      from: { path: inNode([place]) },
      to: { path: inNode(nodeOrder.slice(at + 1)) },
    })),
    ...["clock", "facts", "buckets", "members", "placement", "gossip"].map((folder, at, all) => ({
      name: "membership-imports-downwards",
      comment: "each folder of membership/ uses only those before it, and none of the files beside them",
      severity: "error",
      from: { path: inNode([`membership/${folder}/`]) },
      to: { path: inNode(["membership/"]), pathNot: inNode(all.slice(0, at + 1).map((each) => `membership/${each}/`)) },
    })),
    {
      name: "node-folders-are-in-the-order",
      comment: "a new folder or file of node/ needs its place in nodeOrder",
      severity: "error",
      from: { path: "^packages/core/src/node/", pathNot: inNode(nodeOrder) },
      to: {},
    },
    {
      name: "only-node-and-start-compose",
      comment: "all other parts get their collaborators by constructor",
      severity: "error",
      from: { pathNot: "^packages/core/src/node/((node|lifecycle)\\.ts$|start/|compose/)" },
      to: { path: "^packages/core/src/node/compose/" },
    },
    {
      name: "client-and-store-import-only-core",
      severity: "error",
      from: { path: "^packages/(client|store)/src" },
      to: { path: "^packages/", pathNot: "^packages/($1|core)/src" },
    },
    ...clientOrder.slice(0, -1).map((place, at) => ({
      name: "client-imports-downwards",
      comment: "the client has layers (clientOrder), and each uses only those below it",
      severity: "error",
      from: { path: inClient([place]) },
      to: { path: inClient(clientOrder.slice(at + 1)) },
    })),
    {
      name: "client-folders-are-in-the-order",
      comment: "a new folder of the client needs its place in clientOrder",
      severity: "error",
      from: { path: "^packages/client/src/", pathNot: inClient(clientOrder) },
      to: {},
    },
    {
      name: "client-loads-no-node",
      comment: "so that a program starts quickly; only the fake for users' tests runs a node",
      severity: "error",
      from: { path: "^packages/client/src/(?!testing)" },
      to: { path: "^packages/core/src/index\\.ts$" },
    },
    {
      name: "simulator-imports-only-core-and-store",
      comment: "except where it runs the DynamoDB API or the typed client, which need Node.js",
      severity: "error",
      from: { path: "^packages/simulator/src/(?!retrying/|applications/|administration/|slow/)" },
      to: { pathNot: "^packages/(simulator|core|store)/src" },
    },
    {
      name: "the-oracle-knows-no-merge",
      comment: "so that it cannot share a mistake of the product",
      severity: "error",
      from: { path: "^packages/simulator/src/applications/oracle/" },
      to: { pathNot: "^packages/simulator/src/(applications/oracle/|run/result\\.ts$)" },
    },
    {
      name: "console-imports-only-types",
      comment: "of core, so that no code of a node gets into the browser; its small entry for checks is the exception",
      severity: "error",
      from: { path: "^packages/console/src" },
      to: {
        path: "^packages/",
        pathNot: ["^packages/console/src", "^packages/core/src/checks\\.ts$"],
        dependencyTypesNot: ["type-only"],
      },
    },
    {
      name: "playground-runs-in-a-browser",
      comment: "so it takes nothing that needs Node.js",
      severity: "error",
      from: { path: "^packages/playground/src" },
      to: {
        path: "^packages/",
        pathNot: "^packages/((playground|core|console)/|simulator/src/browser\\.ts$|client/src/internal\\.ts$)",
      },
    },
    {
      name: "playground-model-knows-no-page",
      comment: "so that tests can play the same chapters in Node.js",
      severity: "error",
      from: { path: "^packages/playground/src/(cluster|chapters)/" },
      to: { path: "^packages/playground/src/(page|figures)/|node_modules/@?preact" },
    },
    {
      name: "server-imports-no-simulator",
      severity: "error",
      from: { path: "^packages/server/src" },
      to: { path: "^(bench|packages/(simulator|console|playground))/" },
    },
    ...serverOrder.slice(0, -1).map((place, at) => ({
      name: "server-imports-downwards",
      comment: "the folders of the server have an order (serverOrder), and each uses only those below it",
      severity: "error",
      from: { path: inServer([place]) },
      to: { path: inServer(serverOrder.slice(at + 1)) },
    })),
    {
      name: "server-folders-are-in-the-order",
      comment: "a new folder of the server needs its place in serverOrder",
      severity: "error",
      from: { path: "^packages/server/src/[^/]+/", pathNot: inServer(serverOrder) },
      to: {},
    },
    {
      name: "only-composition-imports-apis",
      severity: "error",
      from: { path: inServer(["runtime/"]), pathNot: [composition, inServer(["runtime/(open|workers/)"])] },
      to: { path: inServer([...apis, "network/http/", "observability/"]) },
    },
    {
      name: "adapters-know-no-requests",
      severity: "error",
      from: { path: inServer(["storage/", "network/(tcp|tls)/"]) },
      to: { path: inServer(["network/(http|links)/", "observability/"]) },
    },
    {
      name: "apis-import-no-adapters",
      comment:
        "except the WebSockets of clients, which carry the frames of network/tcp; of backups/ they know only the port",
      severity: "error",
      from: { path: inServer([...apis, "network/http/"]), pathNot: inServer(["api/websocket/"]) },
      to: {
        path: inServer(["storage/", "backups/", "network/tcp/"]),
        pathNot: inServer(["backups/node/snapshot-port\\.ts$"]),
      },
    },
    {
      name: "dynamodb-model-is-pure",
      comment: "values, expressions and definitions know neither a cluster nor an API",
      severity: "error",
      from: { path: inServer(["dynamodb/model/"]) },
      to: { path: "^packages/server/src/", pathNot: inServer(["dynamodb/model/"]) },
    },
    {
      name: "apis-import-no-other-api",
      severity: "error",
      from: { path: inServer(["api/(rest|embedded)/"]) },
      to: { path: inServer(["api/(rest|embedded)/", "dynamodb/api/"]), pathNot: inServer(["api/$2/"]) },
    },
    {
      name: "one-entry-for-each-package",
      comment:
        "what a package does not export is its own; the client has a second entry for our own packages and a third for users' tests, the core small ones for the client and the command line",
      severity: "error",
      from: { path: "^(bench|packages/[^/]+)/" },
      to: {
        path: "^packages/[^/]+/src/",
        pathNot: [
          "^packages/[^/]+/src/index\\.ts$",
          "^packages/(client|server)/src/(client|internal|testing|tls|react|keyv|unstorage|express-session|yjs)\\.ts$",
          "^packages/core/src/(checks|client)\\.ts$",
          "^packages/simulator/src/browser\\.ts$",
          "^$1/",
        ],
      },
    },
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    exclude: { path: "/dist/|/test/" },
    // Above all its search for cycles, which test/structure.mjs does in linear time.
    skipAnalysisNotInRules: true,
    enhancedResolveOptions: {
      // Some packages name their files only in `exports`.
      exportsFields: ["exports"],
      conditionNames: ["import", "node", "default"],
      // Each further extension is tried in vain for every import.
      extensions: [".ts", ".tsx", ".js"],
    },
    tsPreCompilationDeps: true,
    // Packages resolve to each other's sources: built files would hide who imports whom.
    tsConfig: { fileName: "tsconfig.test.json" },
  },
};

/** Who may import whom (ARCHITECTURE.md). Types count as imports. `test/structure.test.ts` shows that each rule can fail. */
const rooms = "access|ring|replication|quorum|versions|gossip|merkle|ordering";
const adapters = "storage|transport|tls|data-folder|migration|config";
/** The one place where ports get their adapters. */
const composition = "^packages/server/src/runtime/run-node\\.ts$";

/** The folders and files of `core/src/node`, from the bottom up: each may import only itself and those before it. */
const nodeOrder = [
  "api/",
  "environment\\.ts$",
  "jobs\\.ts$",
  "rpc/",
  "membership/",
  "access/",
  "replica/",
  "receipts/",
  "order/",
  "due/",
  "consensus/",
  "backups/",
  "streams/",
  "boot/",
  "handoff/",
  "tombstones/",
  "anti-entropy/",
  "rebalancing/",
  "fast-path/",
  "requests/",
  "ranges/",
  "lists/",
  "indexes/",
  "transactions/",
  "watch/",
  "links/",
  "admin/",
  "(client-service|dispatch)\\.ts$",
  "compose/",
  "node\\.ts$",
  "start/",
  "migration/",
];
const inNode = (places) => `^packages/core/src/node/(${places.join("|")})`;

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
      name: "links-import-only-versions-and-base",
      comment: "and the encodings of fields, so that the rules of links are pure",
      severity: "error",
      from: { path: "^packages/core/src/links/" },
      to: { pathNot: "^packages/core/src/((links|versions|base)/|wire/(codec-parts|fields)\\.ts$)" },
    },
    {
      name: "deciding-imports-only-merging-and-base",
      comment: "the console runs it in a browser",
      severity: "error",
      from: { path: "^packages/core/src/deciding/" },
      to: { pathNot: "^packages/core/src/(deciding|merging|base)/" },
    },
    {
      name: "wire-and-ports-import-only-base",
      comment:
        "and each other, ballots, which the messages about registers name, and what the storage port's order consists of",
      severity: "error",
      from: { path: "^packages/core/src/(wire|ports)/" },
      to: {
        pathNot:
          "^packages/core/src/((wire|ports|base)/|(consensus/ballot|links/(feed|limits)|ordering/(span|sorted-set))\\.ts$)",
      },
    },
    ...nodeOrder.slice(0, -1).map((place, at) => ({
      name: "node-imports-downwards",
      comment: "the folders of node/ have an order (nodeOrder), and each uses only those below it",
      severity: "error",
      from: { path: inNode([place]) },
      to: { path: inNode(nodeOrder.slice(at + 1)) },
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
      from: { pathNot: "^packages/core/src/node/(node\\.ts$|start/|compose/)" },
      to: { path: "^packages/core/src/node/compose/" },
    },
    {
      name: "client-and-store-import-only-core",
      severity: "error",
      from: { path: "^packages/(client|store)/src" },
      to: { path: "^packages/", pathNot: "^packages/($1|core)/src" },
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
      comment: "except where it runs DynamoDB's door or the typed client, which need Node.js",
      severity: "error",
      from: { path: "^packages/simulator/src/(?!retrying/|applications/|administration/)" },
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
    {
      name: "only-composition-imports-doors",
      severity: "error",
      from: {
        path: "^packages/server/src/runtime",
        pathNot: composition,
      },
      to: { path: "^packages/server/src/(doors|http|inbox|observability|cli)" },
    },
    {
      name: "adapters-import-only-each-other",
      severity: "error",
      from: { path: `^packages/server/src/(${adapters})/` },
      to: { path: "^packages/server/src/[^/]+/", pathNot: `^packages/server/src/(${adapters})/` },
    },
    {
      name: "composition-imports-no-cli",
      severity: "error",
      from: { path: composition },
      to: { path: "^packages/server/src/cli" },
    },
    {
      name: "doors-import-no-adapters",
      severity: "error",
      from: { path: "^packages/server/src/(doors|http|inbox|observability|dynamodb)" },
      to: { path: "^packages/server/src/(storage|transport|data-folder|migration|runtime|cli)" },
    },
    {
      name: "observability-knows-no-door",
      severity: "error",
      from: { path: "^packages/server/src/observability/" },
      to: { path: "^packages/server/src/(doors|http)/" },
    },
    {
      name: "http-knows-no-door",
      comment: "the doors over HTTP share it, and pass in their routes and their format of errors",
      severity: "error",
      from: { path: "^packages/server/src/http/" },
      to: {
        path: "^packages/server/src/",
        pathNot: "^packages/server/src/(http/|observability/|(request-queue|utilization)\\.ts$)",
      },
    },
    {
      name: "dynamodb-is-pure",
      comment: "values, expressions and definitions know neither a cluster nor a door",
      severity: "error",
      from: { path: "^packages/server/src/dynamodb/" },
      to: { path: "^packages/server/src/", pathNot: "^packages/server/src/dynamodb/" },
    },
    {
      name: "doors-import-no-other-door",
      severity: "error",
      from: { path: "^packages/server/src/doors/([^/]+)/" },
      to: { path: "^packages/server/src/doors/", pathNot: "^packages/server/src/doors/$1/" },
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
          "^packages/(client|server)/src/(client|internal|testing|tls|keyv|unstorage|express-session)\\.ts$",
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

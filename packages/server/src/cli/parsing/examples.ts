/** The examples that `--help` of each command shows at its end. */
export const examples: Readonly<Record<string, readonly string[]>> = {
  dev: ["kvorum dev                          # three nodes, until Ctrl-C", "kvorum dev --nodes 5 --data ./cluster"],
  start: [
    "kvorum start --name n1 --data /var/lib/kvorum",
    "kvorum start --name n1 --data ./n1 --listen db1:7401 --auth --tls ./certs/n1",
  ],
  config: ["KVORUM_ZONE=eu-1 kvorum config --config kvorum.toml"],
  put: [
    "kvorum put carts alice '{\"book\":1}'",
    "kvorum put lists home --document < list.json",
    "kvorum put sessions s17 token --ttl 30m",
    "kvorum put names ada u17 --if-absent",
    'kvorum put names ada u18 --if-version "$version"',
    "kvorum put images logo --content-type image/png < logo.png",
  ],
  patch: [
    'kvorum patch orders 17 \'{"status":"paid","coupon":null}\'',
    'kvorum patch shop pen \'{"increment":{"/stock":-3},"add":{"/tags":["sale"]}}\'',
    `kvorum patch tickets --where '{"owner":"ada"}' '{"owner":"bob"}' --yes`,
  ],
  get: [
    "kvorum get carts alice",
    "kvorum get carts alice --document",
    "kvorum get carts alice --merge",
    "kvorum get names ada --only-version",
    "kvorum get carts alice --json --r all",
  ],
  delete: [
    "kvorum delete carts alice",
    "kvorum delete carts alice --purge             # also erase its history",
    "kvorum delete carts --prefix acme/ --dry-run  # list the keys of a tenant",
    `kvorum delete tickets --where '{"status":"spam"}'`,
  ],
  transaction: [
    `kvorum transaction '[{"op":"get","bucket":"names","key":"ada"}]'`,
    "kvorum transaction --json < transfer.json",
  ],
  lock: ["kvorum lock nightly -- ./report.sh", "kvorum lock deploy --try --ttl 10s -- make deploy"],
  keys: ["kvorum keys carts --prefix al"],
  conflicts: ["kvorum conflicts carts"],
  entries: ["kvorum entries carts --prefix al"],
  range: ["kvorum range orders ada --reverse --limit 10", "kvorum range orders ada --prefix 2026-12"],
  count: [`kvorum count tickets --where '{"open":true}' --group-by owner --sum minutes`],
  find: [
    `kvorum find tickets --where '{"status":"open"}' --order-by=-created`,
    "kvorum find tickets --search 'print jam' --fields subject",
    "kvorum find todos byTag --equal home --limit 20",
    "kvorum find todos byDue --key ada --equal false --end 2027-02",
  ],
  watch: ["kvorum watch carts --prefix al", "kvorum watch orders ada --limit 1 --json"],
  buckets: ["kvorum buckets"],
  bucket: [
    "kvorum bucket carts",
    "kvorum bucket names --consistent",
    "kvorum bucket orders --ordered",
    "kvorum bucket sessions --conflicts lww --ttl 1h",
    "kvorum bucket shop --merge /stock=sum --merge /lines=by:sku",
    "kvorum bucket todos --index 'byTag=/tags/*,/due'",
    `kvorum bucket users --index 'byEmail={"paths":["/email"],"unique":true}'`,
  ],
  resolve: [
    "kvorum resolve                      # step through all conflicts",
    "kvorum resolve carts alice --merge",
    "kvorum resolve carts alice --undo",
  ],
  explain: ["kvorum explain carts alice"],
  history: ["kvorum history sessions s17", "kvorum history sessions s17 --restore a982db4348cb.1.41:4"],
  subscriptions: ["kvorum subscriptions", "kvorum subscriptions orders --json"],
  hot: ["kvorum hot --limit 3"],
  status: ["kvorum status --url http://10.0.0.1:7400", "kvorum status --jobs"],
  health: ["kvorum health --wait 30s && echo ready"],
  members: ["kvorum members"],
  ring: ["kvorum ring", "kvorum ring carts alice"],
  leave: [
    "kvorum leave n3",
    "kvorum leave n3 --yes               # do not ask for confirmation",
    "kvorum leave n3 --cancel            # keep n3 in the cluster",
  ],
  remove: ["kvorum remove n3"],
  plan: ["kvorum plan join n4 --zone eu-2 --weight 2", "kvorum plan leave n3"],
  repair: ["kvorum repair --wait"],
  risk: ["kvorum risk --check || echo 'look at the cluster'"],
  import: [
    "kvorum import carts carts.jsonl",
    "kvorum import users users.csv --key id",
    "kvorum import orders orders.csv --key customer --sort date,id",
    "kvorum import images --dir ./images",
  ],
  export: ["kvorum export carts > carts.jsonl", "kvorum export carts --siblings all --settings > whole.jsonl"],
  link: [
    "kvorum link invite shop7 --bucket carts,stock > link.token  # at hq",
    "kvorum link invite shop8 --bucket sales --prefix shop8/     # only its keys",
    "kvorum link add hq --to https://hq.example --link-token-file link.token",
    "kvorum link wait hq --timeout 1h",
    "kvorum link list",
  ],
  login: ["kvorum login < ./n1/admin-token"],
  logout: ["kvorum logout"],
  token: [
    "kvorum token create shop --right read,write --bucket carts",
    "kvorum token create app --grants --right read,list,write --bucket todos",
    "kvorum token revoke shop",
  ],
  "join-token": ["kvorum join-token n4 --expires 10m"],
  certs: [
    "kvorum certs init                   # creates ca.crt and the secret ca.key",
    "kvorum certs node n1 n2             # certs/n1 and certs/n2, for start --tls",
    "kvorum certs client shop            # gets the permissions of the token shop",
  ],
  check: ["kvorum check --data /var/lib/kvorum"],
  backup: [
    "kvorum backup --to /mnt/backups --every 1m --keep 60 --keep-hourly 24",
    "kvorum backup --to s3://my-bucket/kvorum --keep 7 --encrypt-to age1…",
  ],
  backups: ["kvorum backups /mnt/backups"],
  "backup-key": ["kvorum backup-key backup.key"],
  restore: [
    "kvorum restore --from backups --at 2026-12-24T14:00Z --bucket carts --replace",
    "kvorum restore --from /mnt/backups --table Orders --as OrdersBefore",
    "kvorum restore --from /mnt/backups --rehearse",
    "kvorum restore --from /mnt/backups --data ./members --at 2026-12-24T10:00Z",
  ],
  reinstate: ["kvorum reinstate --data /var/lib/kvorum"],
  bench: ["kvorum bench --seconds 10 --concurrency 64"],
  completion: ["source <(kvorum completion bash)", "kvorum completion fish > ~/.config/fish/completions/kvorum.fish"],
};

const NAMED = String.raw`(?<![\w./-]|npx )kvorum (?=(?:${Object.keys(examples).join("|")})\b(?!:))`;
/**
 * Matches either the word `kvorum` before a command's name in a message, which `asTyped` replaces by what the user has
 * to type (such as `npx kvorum`), or an argument in single quotes. Quoted arguments are matched only to skip them,
 * because they are the user's own text.
 */
const QUOTED_OR_NAMED = new RegExp(String.raw`(?<= )'[^']*'(?:\\''[^']*')*|${NAMED}`, "g");

/**
 * Messages and help examples name commands as `kvorum get`. This replaces the word `kvorum` in such commands by
 * `invocation`, which is what this user has to type, such as `npx kvorum`. Arguments in single quotes stay unchanged.
 */
export function asTyped(text: string, invocation: string): string {
  return text.replaceAll(QUOTED_OR_NAMED, (found) => (found.startsWith("'") ? found : `${invocation} `));
}

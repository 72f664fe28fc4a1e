/** `npm run bench [-- SUBCOMMAND]`. Each subcommand is a script in commands/ that reads its own arguments. */
import { subcommands } from "./arguments.js";

const [first = "-"] = process.argv.slice(2);
const name = first.startsWith("-") ? "matrix" : process.argv.splice(2, 1).join();
if (name !== "matrix" && !subcommands.includes(name)) {
  console.error(`${name} is none of the subcommands ${subcommands.join(", ")}`);
  process.exit(2);
}
// Exiting ends the servers and removes their folders (child.ts).
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));
// The client's advice, such as against writing without a context, is about what the workloads do on purpose.
process.removeAllListeners("warning").on("warning", (warning) => {
  if (warning.name !== "KvorumWarning") console.error(warning);
});
await import(`./commands/${name}.js`);
process.stdout.write("", () => process.exit());

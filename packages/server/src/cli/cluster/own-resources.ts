/** The part of `kvorum status` that shows what the responding node uses its memory and disk for. */
import { memoryShares, type MemoryShare } from "@kvorum/core/checks";
import type { MemoryReport, OwnResources, StoreReport } from "../../observability/memory-report.js";
import { formatBytes, plural, printable, type Colours } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";

/** Right-aligns a cell to the width of `1023.9 MiB`, so that the units line up. */
const right = (text: string): string => text.padStart(10);
const size = (bytes: number): string => right(formatBytes(bytes));

export function resourcesText(node: string, { memory, store }: OwnResources, colours: Colours): string {
  if (memory === undefined) return "";
  const shares = Object.entries(memory.shares);
  const inAll = shares.reduce((sum, [, { usedBytes }]) => sum + usedBytes, 0);
  const rows = [
    ["budget", size(inAll), size(memory.budgetBytes), "all caches and buffers (--memory)"],
    ...shares.map(([name, { usedBytes, limitBytes }]) => [
      `  ${printable(name)}`,
      size(usedBytes),
      size(limitBytes),
      memoryShares[name as MemoryShare] ?? "",
    ]),
    [
      "index of keys",
      size(memory.keyIndexBytes + memory.hashTreeBytes),
      right("-"),
      "including Merkle trees; in addition to the budget",
    ],
    [
      "resident",
      size(memory.totalBytes ?? memory.residentBytes),
      size(memory.availableBytes),
      residentText(memory, colours),
    ],
  ];
  const table = columns(colours, ["memory", right("used"), right("limit"), "what"], rows);
  return `\non ${printable(node)}:${store === undefined ? "" : ` ${diskText(store)}`}\n${table}`;
}

function residentText({ totalBytes, isShort }: MemoryReport, colours: Colours): string {
  if (totalBytes === undefined) return "the whole process, without workers";
  const shortage = isShort === true ? colours.yellow("; short of memory, so large requests may be refused") : "";
  return `the whole process, with its workers${shortage}`;
}

function diskText({ diskBytes, order }: StoreReport): string {
  const runs =
    order.runs === 0
      ? ""
      : `, of which the sorted index takes ${formatBytes(order.diskBytes)} in ${plural(order.runs, "run")}`;
  const lost = order.losses === 0 ? "" : `; the sorted index was lost ${plural(order.losses, "time")} since the start`;
  return `${formatBytes(diskBytes)} on disk${runs}${lost}`;
}

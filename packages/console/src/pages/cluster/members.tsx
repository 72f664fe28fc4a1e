/** The members as a table: what each is, what it holds, and how much it has to do. */
import { isStale } from "../../data/live.js";
import type { LiveCluster, LiveMember } from "../../data/types.js";
import { Icon, type Shape } from "../../parts/icon.js";
import { bytes, count, figure, number } from "../../parts/text.js";
import { duration } from "../../parts/time.js";
import type { MemberTraffic } from "../traffic/types.js";

interface Usage {
  readonly node: string;
  readonly keys: number;
  readonly upMs: number;
  readonly storedBytes: number | null;
  readonly disk: { readonly size: number; readonly free: number } | null;
  /** 1 is one whole core. */
  readonly processor: number | null;
  readonly memory?: { readonly residentBytes: number };
}

export interface UsageDocument {
  readonly members: readonly Usage[];
}

type Move = NonNullable<LiveCluster["rebalancing"]>["members"][number];

interface Props {
  readonly of: LiveCluster;
  readonly usage: UsageDocument | undefined;
  readonly traffic: readonly MemberTraffic[];
}

const shapes: Readonly<Record<string, Shape>> = { down: "bad", suspect: "open", joining: "moving", leaving: "moving" };
/** A disk with less than this share free is marked. */
const FREE_SHARE_MIN = 0.1;

export function Members({ of: { members, rebalancing }, usage, traffic }: Props) {
  return (
    <div class="scroll" tabIndex={0} role="region" aria-label="Table of members">
      <table class="grid members">
        <thead>
          <tr>
            <th>Member</th>
            <th>State</th>
            <th class="num">Keys</th>
            <th class="num">Data</th>
            <th>Disk</th>
            <th class="num">Requests/s</th>
            <th class="num">CPU</th>
            <th class="num">Memory</th>
            <th class="num">Hints</th>
            <th class="num">Uptime</th>
            <th>Version</th>
            <th class="num">Weight</th>
            <th>Zone</th>
            <th>Address</th>
          </tr>
        </thead>
        <tbody>
          {members.map((member) => {
            const isIts = ({ node }: { readonly node: string }): boolean =>
              node === member.name && member.status !== "down";
            return (
              <Row
                key={member.name}
                member={member}
                move={rebalancing?.members.find(({ name }) => name === member.name)}
                usage={usage?.members.find(isIts)}
                traffic={traffic.find(isIts)}
              />
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function Row(props: {
  readonly member: LiveMember;
  readonly move: Move | undefined;
  readonly usage: Usage | undefined;
  readonly traffic: MemberTraffic | undefined;
}) {
  const { member, move, usage, traffic } = props;
  const { name, status, slow = false, zone, weight, hints, version, http } = member;
  const shape = shapes[status] ?? (slow ? "open" : move?.toReceive ? "moving" : undefined);
  const state = slow ? `${status}, slow` : status;
  const reads = traffic?.reads.at(-1);
  return (
    <tr>
      <th scope="row">{name}</th>
      <td class={slow ? "is-slow" : `is-${status}`}>
        {shape !== undefined && <Icon shape={shape} />} {isStale.value ? `was ${state}` : state}
        {move !== undefined && <Left of={move} />}
      </td>
      <td class="num">{known(usage?.keys, number)}</td>
      <td class="num">{known(usage?.storedBytes, bytes)}</td>
      <td>{usage?.disk ? <Disk name={name} {...usage.disk} /> : "–"}</td>
      <td class="num">{known(reads, (rate) => figure(rate + (traffic?.writes.at(-1) ?? 0)))}</td>
      <td class="num">{known(usage?.processor, (share) => `${Math.round(100 * share)} %`)}</td>
      <td class="num">{known(usage?.memory?.residentBytes, bytes)}</td>
      <td class="num">{status === "down" ? "–" : number(hints)}</td>
      <td class="num">{known(usage?.upMs, duration)}</td>
      <td>{version ?? "–"}</td>
      <td class="num">{known(weight, number)}</td>
      <td>{zone}</td>
      <td>{http}</td>
    </tr>
  );
}

/** A member that has just joined is up long before it has its data. */
function Left({ of: { name, toReceive, toHandOver, target } }: { readonly of: Move }) {
  return (
    <>
      {toReceive > 0 && (
        <small class="left">
          <meter value={target - toReceive} max={target} aria-label={`Partitions that ${name} has`} />{" "}
          {number(toReceive)} of {count(target, "partition")} to receive
        </small>
      )}
      {toHandOver > 0 && <small class="left">{count(toHandOver, "partition")} to hand over</small>}
    </>
  );
}

function Disk({ name, size, free }: { readonly name: string; readonly size: number; readonly free: number }) {
  return (
    <>
      <meter value={size - free} max={size} aria-label={`Disk usage of ${name}`} /> {bytes(free)} free{" "}
      {free < FREE_SHARE_MIN * size && <Icon shape="open" />}
    </>
  );
}

/** A member that is down tells nothing. */
function known(value: number | null | undefined, inWords: (value: number) => string): string {
  return value === null || value === undefined ? "–" : inWords(value);
}

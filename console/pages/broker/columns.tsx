/** How brokers and their log directories look, on the overview and on their own pages. */
import type { JSX } from "preact";
import type { BrokerInfo, LogDirectory, Page } from "../../../src/services/http/api-types.ts";
import { bytes, count, sum, UNKNOWN } from "../../lib/format.ts";
import { BrokerLink, NodeState } from "../../ui/kafka.tsx";
import { Badge, Meter, Notice } from "../../ui/layout.tsx";
import type { Column } from "../../ui/table.tsx";

export const brokerColumns: Column<BrokerInfo>[] = [
  { title: "Node", cell: ({ id }) => <BrokerLink id={id} /> },
  {
    title: "Address",
    class: "mono",
    cell: ({ host, port, rack }) => (
      <>
        {host}:{port} {rack !== null && <Badge>{rack}</Badge>}
      </>
    ),
  },
  {
    title: "State",
    class: "tight",
    cell: (broker) => <NodeState node={broker} up="online" />,
  },
  { title: "Leaders", class: "number optional", cell: ({ leaders }) => count(leaders) },
  { title: "Replicas", class: "number optional", cell: ({ replicas }) => count(replicas) },
  { title: "Loop delay", class: "number optional", cell: loopDelay },
];

/** Of these brokers: a lower bound if one of them, or one of their directories, has not reported. */
export function sizeOnDisk(disks: Page<LogDirectory> | null, ids: readonly number[]): string {
  const own = disks?.items.filter(({ broker }) => ids.includes(broker)) ?? [];
  const known = own.filter(({ error }) => error === null);
  if (known.length === 0) return UNKNOWN;
  const isWhole = known.length === own.length && ids.every((id) => own.some(({ broker }) => broker === id));
  return `${isWhole ? "" : "≥ "}${bytes(sum(known.map(({ logBytes }) => logBytes)))}`;
}

export function loopDelay({ eventLoop }: BrokerInfo): JSX.Element | string {
  if (eventLoop === null) return UNKNOWN;
  const title = `p99 of the event loop's delay in the last minutes; at most ${count(Math.round(eventLoop.maxMs))} ms`;
  return <span title={title}>{count(Math.round(eventLoop.p99Ms))} ms</span>;
}

export function Stalls({ brokers }: { readonly brokers: readonly BrokerInfo[] }): JSX.Element {
  const notices = brokers.map(({ id, eventLoop }) => {
    const works = eventLoop?.stalls.map(({ work, blockedMs }) => `${work} (${count(blockedMs)} ms)`) ?? [];
    return (
      works.length > 0 && (
        <Notice key={id} tone="warn" title={`The event loop of node ${id} was blocked.`}>
          The longest stalls of the last 5 minutes: {works.join("; ")}. If the process was suspended, that counts too,
          under the work that it interrupted.
        </Notice>
      )
    );
  });
  return <>{notices}</>;
}

const diskColumns: Column<LogDirectory>[] = [
  { title: "Node", cell: ({ broker }) => broker },
  {
    title: "Path",
    class: "mono wrap",
    cell: ({ path, error }) => (
      <>
        {path} {error !== null && <Badge tone="bad">{error}</Badge>}
      </>
    ),
  },
  {
    title: "Partitions",
    class: "number optional",
    cell: ({ error, partitions }) => count(error === null ? partitions : null),
  },
  { title: "Logs", class: "number", cell: ({ error, logBytes }) => bytes(error === null ? logBytes : null) },
  { title: "Disk", cell: diskUse },
];

const remoteColumn: Column<LogDirectory> = {
  title: "Remote",
  class: "wrap",
  cell: ({ error, remoteBytes, remoteError }) => (
    <>
      {bytes(error === null ? remoteBytes : null)} {remoteError !== null && <Badge tone="bad">failing</Badge>}{" "}
      {remoteError}
    </>
  ),
};

export const diskColumnsOf = (directories: readonly LogDirectory[]): Column<LogDirectory>[] =>
  directories.some(({ remoteBytes }) => remoteBytes !== null) ? [...diskColumns, remoteColumn] : diskColumns;

function diskUse({ totalBytes, usableBytes }: LogDirectory): JSX.Element | string {
  if (!totalBytes || usableBytes === null) return UNKNOWN;
  const share = 1 - usableBytes / totalBytes;
  return (
    <div class="row">
      <Meter share={share} tone={share > 0.95 ? "bad" : share > 0.85 ? "warn" : "accent"} />
      {bytes(usableBytes)} free <span class="muted">of {bytes(totalBytes)}</span>
    </div>
  );
}

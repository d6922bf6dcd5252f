/** The audit log, newest first. It is a search of its topic, so it needs Read on that. */

import type { JSX } from "preact";
import { AUDIT_TOPIC, type AuditEvent, OK } from "../../src/common/audit/event.ts";
import { verbOf } from "../../src/common/audit/verbs.ts";
import type { StoredRecord } from "../../src/services/http/api-types.ts";
import { hasCode } from "../lib/api.ts";
import { count, dateTime, words } from "../lib/format.ts";
import { changedUrl, navigate, topicUrl, useQuery } from "../lib/router.ts";
import { session } from "../lib/session.ts";
import { useStore } from "../lib/store.ts";
import { Failure } from "../ui/failure.tsx";
import { Input, Select, valuesOf } from "../ui/fields.tsx";
import { Icon } from "../ui/icon.tsx";
import { Snippet } from "../ui/kafka.tsx";
import { Badge, Card, Empty, Notice, PageHeader } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { recordQueryOf } from "./topic/record-query.ts";
import { Paging } from "./topic/records.tsx";
import { SearchProblems } from "./topic/search-status.tsx";
import { searchAgain, useRecords } from "./topic/use-records.ts";

/** More than any event has. */
const EVENT_BYTES = 65_536;

const categories = [
  ["change", "Changes"],
  ["denial", "Denials"],
  ["login", "Logins"],
  ["read", "Reads"],
  ["all", "Everything"],
] as const;

type Row = AuditEvent & { readonly offset: number };

/** The topic has other records only if an Apache broker has led it. */
function rowsOf(records: readonly StoredRecord[]): Row[] {
  return records.flatMap(({ value, offset }) => {
    try {
      const event: AuditEvent = JSON.parse(new TextDecoder().decode(Uint8Array.fromBase64(value as string)));
      return typeof event.action === "string" && typeof event.resourceType === "string" ? [{ ...event, offset }] : [];
    } catch {
      return [];
    }
  });
}

export function AuditPage(): JSX.Element {
  const { q, kind = "change", cursor, back } = useQuery();
  const value = kind === "all" ? undefined : `"category":${JSON.stringify(kind)}`;
  const query = recordQueryOf(AUDIT_TOPIC, { text: q, value, cursor, back });
  const found = useRecords(query, false, EVENT_BYTES);
  const isOff = useStore(session)?.auditEnabled === false;
  const hasTopic = !hasCode(found.error, "UNKNOWN_TOPIC_OR_PARTITION");
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    navigate(changedUrl({ ...valuesOf(event.currentTarget as HTMLFormElement), cursor: null, back: null }));
    searchAgain();
  };
  const filters = (
    <form key={`${q} ${kind}`} class="filters" onSubmit={onSubmit}>
      <Input label="Find" name="q" type="search" initial={q} placeholder="A user, a topic, an address" />
      <Select label="Show" name="kind" initial={kind} options={categories} />
      <button type="submit">
        <Icon name="search" /> Search
      </button>
    </form>
  );
  const off = (
    <Empty title="Auditing is off">
      <p>To record who changes and reads what, add this on every node:</p>
      <Snippet text="odradek.audit.enable=true" />
    </Empty>
  );
  const none = <Empty title={found.isRunning ? "Searching…" : "No events"} />;
  return (
    <>
      <PageHeader title="Audit log">
        {hasTopic && <a href={topicUrl(AUDIT_TOPIC)}>Export or tail its topic</a>}
      </PageHeader>
      {isOff && hasTopic && !found.isRunning && (
        <Notice tone="warn" title="Auditing is off on this node.">
          It records no new events.
        </Notice>
      )}
      <Card actions={(hasTopic || !isOff) && filters}>
        {found.error !== null && hasTopic && <Failure error={found.error} />}
        {found.summary !== null && <SearchProblems summary={found.summary} />}
        <Table
          rows={rowsOf(query.isBackward ? found.records : found.records.toReversed())}
          columns={columns}
          keyOf={({ offset }) => offset}
          empty={hasTopic ? found.error === null && none : isOff ? off : none}
        />
        <Paging query={query} found={found} />
      </Card>
    </>
  );
}

const columns: Column<Row>[] = [
  { title: "Time", class: "muted optional", cell: ({ timestamp }) => dateTime(timestamp) },
  {
    title: "Who",
    class: "wrap",
    cell: ({ principal, host, forwardedFor, interface: by, timestamp }) => (
      <>
        {principal ?? <span class="muted">Unknown</span>}
        <div class="muted">
          {by} from {host}
          {forwardedFor && `, for ${forwardedFor}`}
        </div>
        <div class="muted narrow">{dateTime(timestamp)}</div>
      </>
    ),
  },
  {
    title: "Action",
    class: "mono wrap",
    cell: (event) => (
      <>
        {verbOf(event)}
        {verbOf(event) !== event.action && <div class="muted">{event.action}</div>}
      </>
    ),
  },
  {
    title: "Resource",
    class: "wrap",
    cell: ({ resourceType, resource, details }) => (
      <>
        <span class="muted">{words(resourceType)}</span> <code>{resource}</code>
        {details && <div class="muted">{details}</div>}
      </>
    ),
  },
  {
    title: "Result",
    cell: ({ result, count: times }) => (
      <>
        <Badge tone={result === OK ? "good" : "bad"}>{words(result)}</Badge>
        {times > 1 && ` × ${count(times)}`}
      </>
    ),
  },
];

/** The quotas of users, client ids and addresses. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Quota, QuotaEntity } from "../../src/services/http/admin-types.ts";
import { plainValue } from "../../src/services/http/setting-units.ts";
import { API, request } from "../lib/api.ts";
import { changesIn, NOTHING_CHANGED } from "../lib/changes.ts";
import { byteRate, count } from "../lib/format.ts";
import { May } from "../lib/permissions.tsx";
import { Confirm, FormDialog, openDialog } from "../ui/dialog.tsx";
import { type FormValues, Input, Search, Select } from "../ui/fields.tsx";
import { Icon } from "../ui/icon.tsx";
import { Badge, Card, Empty, PageHeader } from "../ui/layout.tsx";
import { PagedTable, usePage } from "../ui/paged-table.tsx";
import type { Column } from "../ui/table.tsx";

interface Kind {
  /** Kafka's name. */
  readonly key: string;
  readonly label: string;
  readonly example: string;
  format(value: number): string;
}

type Part = keyof QuotaEntity;

const PATH = `${API}/quotas`;

const clientKinds: readonly Kind[] = [
  { key: "producer_byte_rate", label: "Produce", example: "10 MB/s", format: byteRate },
  { key: "consumer_byte_rate", label: "Consume", example: "50 MB/s", format: byteRate },
  { key: "request_percentage", label: "Request time", example: "25%", format: (value) => `${value}%` },
  { key: "controller_mutation_rate", label: "Partition changes", example: "5/s", format: (value) => `${value}/s` },
];
const addressKinds: readonly Kind[] = [
  { key: "connection_creation_rate", label: "New connections", example: "20/s", format: (value) => `${value}/s` },
];

const partNames = { user: "User", clientId: "Client id", ip: "IP address" } as const;
const partChoices = [
  ["user", "A user"],
  ["clientId", "A client id"],
  ["user clientId", "A client id of a user"],
  ["ip", "An IP address"],
] as const;

const partsOf = (entity: QuotaEntity): Part[] => Object.keys(entity) as Part[];
const kindsOf = (parts: readonly Part[]): readonly Kind[] => (parts.includes("ip") ? addressKinds : clientKinds);

export function QuotasPage(): JSX.Element {
  const page = usePage<Quota>(PATH);
  const empty = (
    <Empty title="No quotas yet">
      <p>A quota limits a user, a client id or an address, on each broker.</p>
    </Empty>
  );
  return (
    <>
      <PageHeader title="Quotas" detail={page.data && <Badge>{count(page.data.total)}</Badge>}>
        <May do="ALTER_CONFIGS">
          <button type="button" class="primary" onClick={() => openDialog(<QuotaDialog quota={null} />)}>
            <Icon name="plus" /> Set quota
          </button>
        </May>
      </PageHeader>
      <Card actions={<Search label="Search quotas" />}>
        <PagedTable page={page} columns={columns} keyOf={({ entity }) => JSON.stringify(entity)} empty={empty} />
      </Card>
    </>
  );
}

const columns: Column<Quota>[] = [
  { title: "Applies to", class: "wrap", cell: ({ entity }) => <Entity entity={entity} /> },
  {
    title: "Limits on each broker",
    class: "wrap",
    cell: ({ entity, values }) =>
      kindsOf(partsOf(entity)).map(
        ({ key, label, format }) =>
          values[key] !== undefined && (
            <div key={key} title={`${key}=${values[key]}`}>
              <span class="muted">{label}</span> {format(values[key])}
            </div>
          ),
      ),
  },
  {
    title: "",
    class: "number",
    cell: (quota) => (
      <div class="row end actions">
        <May do="ALTER_CONFIGS">
          <button type="button" class="quiet" onClick={() => openDialog(<QuotaDialog quota={quota} />)}>
            Edit
          </button>
        </May>
        <May do="ALTER_CONFIGS">
          <button type="button" class="quiet" onClick={() => openDialog(<DeleteQuota quota={quota} />)}>
            Delete
          </button>
        </May>
      </div>
    ),
  },
];

function Entity({ entity }: { entity: QuotaEntity }): JSX.Element {
  return (
    <>
      {partsOf(entity).map((part) => (
        <span key={part}>
          <span class="muted">{partNames[part]}</span> {entity[part] ?? <Badge>default</Badge>}{" "}
        </span>
      ))}
    </>
  );
}

/** Takes the forms of the examples, and plain numbers. @throws Error */
function numberOf({ key, label, example, format }: Kind, given: string): number {
  const unit = example.endsWith("%") ? /%$/ : /\/s$/;
  const value = Number(format === byteRate ? plainValue(key, "bytes", given) : given.trim().replace(unit, ""));
  if (Number.isFinite(value) && value > 0) return value;
  throw new Error(`${label} must be a number above 0, such as ${example}.`);
}

function QuotaDialog({ quota }: { quota: Quota | null }): JSX.Element {
  const [chosen, setChosen] = useState("user");
  const parts = quota === null ? (chosen.split(" ") as Part[]) : partsOf(quota.entity);
  const kinds = kindsOf(parts);
  const submit = async (form: FormValues): Promise<string> => {
    const entity = quota?.entity ?? Object.fromEntries(parts.map((part) => [part, form[part] || null]));
    // An empty field removes only a limit that this dialog has shown.
    const filled = kinds.filter(({ key }) => form[key]?.trim() || quota?.values[key] !== undefined);
    if (filled.length === 0) throw new Error("Give at least one limit.");
    const limits = filled.map((kind) => [kind.key, form[kind.key]?.trim() ? numberOf(kind, form[kind.key]!) : null]);
    const values = changesIn(Object.fromEntries(limits), quota?.values ?? {});
    if (values === null) return NOTHING_CHANGED;
    const expected = Object.fromEntries(Object.keys(values).map((key) => [key, quota?.values[key] ?? null]));
    await request("PATCH", PATH, { entity, values, expected });
    return "Saved the quota";
  };
  return (
    <FormDialog title={quota === null ? "Set a quota" : "Edit the quota"} action="Save" submit={submit}>
      {quota === null ? (
        <div class="grid fields">
          <Select label="Applies to" name="parts" options={partChoices} onChange={setChosen} />
          {parts.map((part) => (
            <Input key={part} label={partNames[part]} name={part} placeholder="Empty: the default" />
          ))}
        </div>
      ) : (
        <p>
          <Entity entity={quota.entity} />
        </p>
      )}
      <div class="grid fields">
        {kinds.map(({ key, label, example }) => (
          <Input key={key} label={label} name={key} initial={quota?.values[key]} placeholder={`Such as ${example}`} />
        ))}
      </div>
      <p class="muted">
        Each broker applies the limits by itself. A default applies to each user, client id or address without a quota
        of its own.
      </p>
    </FormDialog>
  );
}

function DeleteQuota({ quota: { entity, values } }: { quota: Quota }): JSX.Element {
  const submit = async (): Promise<string> => {
    await request("PATCH", PATH, { entity, values: Object.fromEntries(Object.keys(values).map((key) => [key, null])) });
    return "Deleted the quota";
  };
  return (
    <Confirm action="Delete quota" submit={submit}>
      This removes the limits of <Entity entity={entity} /> at once.
    </Confirm>
  );
}

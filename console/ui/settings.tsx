/** The settings of a topic or broker, each with the source of its value, and the dialogs that change them. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Page, Setting } from "../../src/services/http/api-types.ts";
import { plainValue } from "../../src/services/http/setting-units.ts";
import { request } from "../lib/api.ts";
import { NOTHING_CHANGED } from "../lib/changes.ts";
import { bytes, duration } from "../lib/format.ts";
import { May } from "../lib/permissions.tsx";
import { useResource } from "../lib/resource.ts";
import { lossBy } from "../lib/retention.ts";
import { useQuery, withQuery } from "../lib/router.ts";
import { Confirm, FormDialog, type Outcome, openDialog } from "./dialog.tsx";
import { Loaded } from "./failure.tsx";
import { type FormValues, Input, matches, Search, Select } from "./fields.tsx";
import { Badge, Card, Empty } from "./layout.tsx";
import { type Column, Table } from "./table.tsx";

interface Owner {
  /** Of its settings in the API. */
  readonly path: string;
  readonly kind: "topic" | "broker";
}

interface SettingProps extends Owner {
  readonly setting: Setting;
}

/** In order of precedence. */
const sources = {
  topic: "this topic",
  broker: "broker",
  cluster: "cluster default",
  file: "set at startup",
  default: "default",
};

const unitMs = { ms: 1, seconds: 1_000, minutes: 60_000, hours: 3_600_000 };
const POLL_MS = 10_000;

export function SettingsTable({ path, kind }: Owner): JSX.Element {
  const settings = useResource<Page<Setting>>(`${path}?limit=1000`, kind === "topic" ? undefined : POLL_MS);
  const { q } = useQuery();
  const rank = ({ source }: Setting): number => Object.keys(sources).indexOf(source);
  const badge = ({ source }: Setting): JSX.Element => (
    <Badge tone={source === kind ? "accent" : "neutral"}>{sources[source]}</Badge>
  );
  const columns: Column<Setting>[] = [
    {
      title: "Name",
      class: "mono wrap",
      cell: ({ name, documentation }) => (
        <span title={documentation ?? undefined}>
          {name.split(/(?<=\.)/).map((part, index) => [part, <wbr key={index} />])}
        </span>
      ),
    },
    { title: "Value", class: "wrap", cell: valueCell },
    { title: "Source", class: "optional", cell: badge },
    {
      title: "",
      class: "number",
      cell: (setting) =>
        !setting.readOnly && (
          <May do="ALTER_CONFIGS" on={kind === "topic" ? "topic" : "cluster"}>
            <Actions path={path} kind={kind} setting={setting} />
          </May>
        ),
    },
  ];
  return (
    <Card title="Settings" actions={<Search label="Search settings" />}>
      <Loaded from={settings}>
        {({ items }) => (
          <Table
            key={q}
            rows={items.filter(({ name }) => matches(q, name)).sort((a, b) => rank(a) - rank(b))}
            columns={columns}
            keyOf={({ name }) => name}
            empty={<Empty title="No setting matches" />}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** Null where the number says it all. */
function meaningOf({ name, unit }: Setting, value: string | null): string | null {
  const number = Number(value);
  if (unit === null || !value) return null;
  if (number > Number.MAX_SAFE_INTEGER || (number === -1 && name.includes("retention"))) return "unlimited";
  if (unit === "bytes") return number >= 1024 ? bytes(number) : null;
  return number * unitMs[unit] >= 1000 ? duration(number * unitMs[unit]) : null;
}

function valueCell(setting: Setting): JSX.Element {
  const meaning = meaningOf(setting, setting.value);
  const isHidden = setting.sensitive && setting.source !== "default";
  if (!isHidden && !setting.value) return <span class="muted">{setting.value === null ? "not set" : "empty"}</span>;
  return (
    <>
      <code>{isHidden ? "hidden" : setting.value}</code> <span class="muted">{meaning && `(${meaning})`}</span>
    </>
  );
}

function Actions(props: SettingProps): JSX.Element {
  const { kind, setting } = props;
  const isSetHere = setting.source === kind || (kind === "broker" && setting.source === "cluster");
  return (
    <div class="row end actions">
      {isSetHere && (
        <button
          type="button"
          class="quiet"
          aria-label={`Reset ${setting.name}`}
          onClick={() => openDialog(<Reset {...props} />)}
        >
          Reset
        </button>
      )}
      <button
        type="button"
        class="quiet"
        aria-label={`Edit ${setting.name}`}
        onClick={() => openDialog(<Edit {...props} />)}
      >
        Edit
      </button>
    </div>
  );
}

async function change({ path, setting: shown }: SettingProps, value: string | null, scope?: string): Promise<Outcome> {
  const { name } = shown;
  const { items } = await request<Page<Setting>>("GET", `${path}?limit=1000`);
  const current = items.find((each) => each.name === name) ?? shown;
  if (current.value !== shown.value)
    throw new Error(
      `${name} is ${current.value ?? "not set"} now. Nothing was saved: reload the page, and edit it again.`,
    );
  await request("PATCH", withQuery(path, { scope }), { [name]: value });
  if (shown.isIgnored && value !== null) return { caveat: `Stored ${name}, but it has no effect on Odradek.` };
  return `Changed ${name}`;
}

/** Makes a change, or first asks if it deletes records. `value` is the one that applies afterwards. */
async function unlessItDeletes(
  { path, kind, setting: { name } }: SettingProps,
  value: string | undefined,
  verb: string,
  save: () => Promise<Outcome>,
): Promise<Outcome | null> {
  const loss = await lossBy(path, kind, name, value);
  if (loss === null) return save();
  openDialog(
    <Confirm action={`${verb} and delete records`} name={name} whose="the setting's" submit={save}>
      {loss} Changing <code>{name}</code> back does not restore them.
    </Confirm>,
  );
  return null;
}

function Reset(props: SettingProps): JSX.Element {
  const { name, source, inherited } = props.setting;
  const outcomes: Partial<Record<Setting["source"], string>> = {
    topic: "will follow the broker's value.",
    broker: "will follow the cluster default, the value set at startup or the default on this broker.",
    cluster: "will have no cluster default any more. This affects all brokers.",
  };
  const save = (): Promise<Outcome> => change(props, null, source === "cluster" ? source : undefined);
  const submit = (): Promise<Outcome | null> => unlessItDeletes(props, inherited ?? undefined, "Reset", save);
  return (
    <FormDialog title="Reset setting?" action="Reset setting" isDestructive submit={submit}>
      <p>
        <code>{name}</code> {outcomes[source]}{" "}
        {inherited && <>It becomes {valueCell({ ...props.setting, value: inherited })}</>}
      </p>
    </FormDialog>
  );
}

function Edit(props: SettingProps): JSX.Element {
  const { setting } = props;
  const { name, value, source, documentation, choices, isList, isClusterWide } = setting;
  const [typed, setTyped] = useState<FormValues>({ value: value ?? "" });
  const textOf = (values: FormValues): string =>
    choices !== null && isList ? choices.filter((each) => values[`has ${each}`]).join(",") : (values.value ?? "");
  const submit = async (values: FormValues): Promise<Outcome | null> => {
    const text = textOf(values);
    const save = (): Promise<Outcome> => change(props, text, values.scope);
    const plain = setting.unit === null ? text : plainValue(name, setting.unit, text);
    if (plain.trim() === value && source === (values.scope ?? props.kind)) return NOTHING_CHANGED;
    return unlessItDeletes(props, plain.trim(), "Save", save);
  };
  const isBlank = setting.unit !== null && typed.value?.trim() === "";
  return (
    <FormDialog title={name} action="Save" submit={submit} canSubmit={!isBlank} onInput={setTyped}>
      {documentation && <p class="muted">{documentation}</p>}
      <ValueField setting={setting} problem={isBlank && "Enter a value. To remove one that is set, use Reset."} />
      <Preview setting={setting} text={typed.value ?? ""} />
      {isClusterWide && source === "broker" && (
        <p class="muted">This broker's own value hides the cluster default. To edit that one, first use Reset.</p>
      )}
      {isClusterWide && source !== "broker" && (
        <Select
          label="Applies to"
          name="scope"
          initial={source === "cluster" ? source : "broker"}
          options={[
            ["broker", "This broker"],
            ["cluster", "All brokers without a value of their own"],
          ]}
        />
      )}
    </FormDialog>
  );
}

function ValueField({ setting, problem }: { setting: Setting; problem: string | false }): JSX.Element {
  const { value, choices, isList, sensitive } = setting;
  if (choices === null)
    return (
      <Input
        label="Value"
        name="value"
        type={sensitive ? "password" : "text"}
        initial={value ?? ""}
        required={sensitive}
        problem={problem}
      />
    );
  const current = value?.toLowerCase().split(/\s*,\s*/) ?? [];
  const isChosen = (choice: string): boolean => current.includes(choice.toLowerCase());
  if (!isList) return <Select label="Value" name="value" options={choices} initial={choices.find(isChosen)} />;
  return (
    <div class="row">
      {choices.map((choice) => (
        <label key={choice} class="check">
          <input type="checkbox" name={`has ${choice}`} defaultChecked={isChosen(choice)} />
          {choice}
        </label>
      ))}
    </div>
  );
}

/** What a duration or size will be stored as. */
function Preview({ setting, text }: { setting: Setting; text: string }): JSX.Element | null {
  const { name, unit } = setting;
  if (unit === null) return null;
  let stored = "";
  try {
    const plain = plainValue(name, unit, text).trim();
    const meaning = meaningOf(setting, plain);
    if (plain !== "") stored = `This means ${plain}${meaning === null ? "" : ` (${meaning})`}. `;
  } catch {
    // The text is still being typed. Saving it shows the error.
  }
  return (
    <p class="muted" role="status">
      {stored}Type a number of {unit}, or{" "}
      {unit === "bytes" ? "a size such as 10 GB or 512 MiB" : "a duration such as 7d or 1h 30min"}.
    </p>
  );
}

/** The dialogs that create, change, pause and promote a mirror. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { MirrorBody } from "../../../src/services/http/mirror-types.ts";
import { plainValue } from "../../../src/services/http/setting-units.ts";
import { differenceStates } from "../../../src/services/mirror/switch-text.ts";
import type {
  MirrorDescription,
  PromotedTopic,
  Promotion,
  StateDifference,
  TopicDescription,
} from "../../../src/services/mirror/types.ts";
import { inConsoleTerms } from "../../lib/advice.ts";
import { API, request } from "../../lib/api.ts";
import { changesIn, NOTHING_CHANGED } from "../../lib/changes.ts";
import { count, dateTime, plural, recordsAtMost, sum } from "../../lib/format.ts";
import { refreshAll } from "../../lib/resource.ts";
import { navigate } from "../../lib/router.ts";
import { Confirm, Dialog, FormDialog, type Outcome, openDialog } from "../../ui/dialog.tsx";
import { type FormValues, Input, TextArea } from "../../ui/fields.tsx";
import { Notice } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";

export const MIRRORS = `${API}/mirrors`;
export const mirrorPath = (name: string): string => `${MIRRORS}/${encodeURIComponent(name)}`;

interface Selection {
  readonly mirror: MirrorDescription;
  /** Without it, the whole mirror. */
  readonly topic?: TopicDescription;
}

const patternOf = (topic: TopicDescription | undefined): string | undefined => topic?.topic.replaceAll(".", "\\.");

function Check({
  name,
  label,
  initial = false,
}: {
  name: string;
  label: string;
  initial?: boolean | undefined;
}): JSX.Element {
  return (
    <label class="check">
      <input type="checkbox" name={name} defaultChecked={initial} />
      {label}
    </label>
  );
}

const DIFFERENCES_SHOWN = 50;

function Differences({ differences }: { differences: readonly StateDifference[] }): JSX.Element | null {
  const left = differences.filter(({ follows }) => !follows);
  if (left.length === 0) return null;
  return (
    <>
      <p>Left as they are:</p>
      <ul>
        {left.slice(0, DIFFERENCES_SHOWN).map(({ kind, name, state }) => (
          <li key={`${kind} ${name}`}>{`${kind}, ${differenceStates[state]}: ${name}`}</li>
        ))}
        {left.length > DIFFERENCES_SHOWN && <li>and {count(left.length - DIFFERENCES_SHOWN)} more</li>}
      </ul>
    </>
  );
}

async function alter({ name, settings }: MirrorDescription, body: MirrorBody): Promise<Outcome> {
  const changes = changesIn(body, { otherRegistry: false, failback: false, ...settings });
  if (changes === null) return NOTHING_CHANGED;
  const { warnings } = await request<MirrorDescription>("PATCH", mirrorPath(name), changes);
  return warnings.length === 0 ? "Saved the mirror" : { caveat: ["Saved the mirror.", ...warnings].join(" ") };
}

export function MirrorForm({ mirror }: { mirror: MirrorDescription | null }): JSX.Element {
  const settings = mirror?.settings;
  const submit = async (form: FormValues): Promise<Outcome | null> => {
    const throttle = form.throttle?.trim();
    // A failback takes the options that are left at their defaults from the mirror that was failed over.
    const given = <Value,>(value: Value, byDefault: Value): Value | undefined =>
      mirror === null && value === byDefault ? undefined : value;
    const body: MirrorBody = {
      topics: form.topics,
      groups: given(form.groups, ".*"),
      acls: given("acls" in form, false),
      otherRegistry: given("otherRegistry" in form, false),
      failback: "failback" in form,
      sourceConfig: form.sourceConfig?.trim() || undefined,
      throttle: given(throttle ? Number(plainValue("Throttle", "bytes", throttle)) : 0, 0),
    };
    if (mirror !== null) return alter(mirror, body);
    const { name, warnings, differences } = await request<MirrorDescription>("POST", MIRRORS, {
      ...body,
      name: form.name,
    });
    navigate(`/mirrors/${name}`);
    if (differences === undefined && warnings.length === 0) return `Created mirror ${name}`;
    openDialog(
      <Dialog title={`Created mirror ${name}`}>
        {warnings.map((warning) => (
          <Notice key={warning} tone="warn" title="Warning.">
            {inConsoleTerms(warning)}
          </Notice>
        ))}
        <Differences differences={differences ?? []} />
      </Dialog>,
    );
    return null;
  };
  const example = mirror === null ? "bootstrap.servers=source:9092" : "Empty: keep the stored properties";
  return (
    <FormDialog
      title={mirror === null ? "Create a mirror" : `Edit ${mirror.name}`}
      action={mirror === null ? "Create" : "Save"}
      submit={submit}
    >
      <div class="grid fields">
        {mirror === null && <Input label="Name" name="name" required />}
        <Input
          label="Topics, as a regular expression"
          name="topics"
          initial={settings?.topics}
          placeholder="orders.*"
          required
        />
        <Input label="Groups, as a regular expression" name="groups" initial={settings?.groups ?? ".*"} />
        <Input
          label="Throttle for each broker"
          name="throttle"
          initial={settings?.throttle || undefined}
          placeholder="Such as 50 MB/s"
        />
      </div>
      <TextArea label="Client properties of the source" name="sourceConfig" rows={5} placeholder={example} />
      <Check name="acls" label="Copy ACLs" initial={settings?.acls} />
      <Check name="otherRegistry" label="The readers use another schema registry" initial={settings?.otherRegistry} />
      <Check
        name="failback"
        label="Fail back: make matching topics of this cluster read-only, continue them, and delete what the source has deleted"
      />
    </FormDialog>
  );
}

export function Pause({ mirror, topic }: Selection): JSX.Element {
  const submit = (): Promise<string> =>
    request("POST", `${mirrorPath(mirror.name)}/pause`, { topics: patternOf(topic) }).then(() => "Paused");
  return (
    <Confirm action="Pause" submit={submit}>
      Nothing more of {topic?.topic ?? mirror.name} is copied, and it stays read-only.
    </Confirm>
  );
}

export function CancelSwitch({ name }: { name: string }): JSX.Element {
  const submit = (): Promise<string> =>
    request("POST", `${mirrorPath(name)}/cancel`, {}).then(() => "Cancelled the switch");
  return (
    <Confirm action="Stop the switch" submit={submit}>
      The source stays the primary and is writable, and {name} goes on copying it.
    </Confirm>
  );
}

export function Resume({ mirror, topic }: Selection): JSX.Element {
  const pause = topic?.pause?.reason === "operator" ? null : (topic?.pause ?? null);
  const lost = pause?.partitions.filter(({ losesFrom, losesTo }) => losesTo > losesFrom) ?? [];
  const [values, setValues] = useState<FormValues>({});
  const truncates = "truncate" in values;
  const name = topic?.topic ?? mirror.name;
  const deletes = (truncates && lost.length > 0) || (mirror.lostHistory !== undefined && "force" in values);
  const submit = async (form: FormValues): Promise<string> => {
    await request("POST", `${mirrorPath(mirror.name)}/resume`, {
      topics: patternOf(topic),
      truncate: "truncate" in form,
      force: "force" in form,
    });
    return "Resumed";
  };
  return (
    <FormDialog
      title={`Resume ${name}?`}
      action={truncates ? "Truncate and resume" : "Resume"}
      isDestructive={truncates || deletes}
      submit={submit}
      canSubmit={!deletes || values.name === name}
      onInput={setValues}
    >
      <p>{inConsoleTerms(pause?.message ?? "The copy continues where it stopped.")}</p>
      {mirror.lostHistory !== undefined && (
        <Check
          name="force"
          label="Follow the source although it has lost its history, and remove the users and ACLs that it lacks"
        />
      )}
      {pause !== null && pause.reason !== "schemas" && (
        <>
          <ul>
            {lost.map(({ partition, losesFrom, losesTo }) => (
              <li key={partition}>
                Partition {partition}: offsets {losesFrom} to {losesTo - 1}
              </li>
            ))}
          </ul>
          <Check
            name="truncate"
            label={
              lost.length === 0
                ? "Continue at the source's start"
                : `Remove ${recordsAtMost(sum(lost.map((each) => each.losesTo - each.losesFrom)))} from this cluster`
            }
          />
          {pause.reason === "expired" && <Check name="force" label="Keep them, although deleted keys may remain" />}
        </>
      )}
      {deletes && <Input label="Type its name to confirm" name="name" placeholder={name} />}
    </FormDialog>
  );
}

const promotedColumns: Column<PromotedTopic>[] = [
  { title: "Topic", cell: ({ topic }) => topic },
  { title: "Known missing", class: "number", cell: ({ missingRecords }) => count(missingRecords) },
  { title: "Aborted transactions", class: "number", cell: ({ abortedTransactions }) => count(abortedTransactions) },
  { title: "Source last seen", cell: ({ sourceSeenMs }) => dateTime(sourceSeenMs) },
];

export function CutOver({ name, action }: { name: string; action: "promote" | "failover" }): JSX.Element {
  const isPlanned = action === "promote";
  const [typed, setTyped] = useState<string | undefined>();
  const submit = async (form: FormValues): Promise<null> => {
    const body = {
      topics: form.topics || undefined,
      force: "force" in form || undefined,
      consistent: "plain" in form ? false : "consistent" in form || undefined,
    };
    const {
      topics,
      warnings,
      recovery,
      differences = [],
    } = await request<Promotion>("POST", `${mirrorPath(name)}/${action}`, body);
    refreshAll();
    openDialog(
      <Dialog title={`Made ${plural(topics.length, "topic")} writable`}>
        {[...(recovery?.problems ?? []), ...warnings].map((warning) => (
          <Notice key={warning} tone="warn" title="Warning.">
            {inConsoleTerms(warning)}
          </Notice>
        ))}
        {recovery && (
          <p>
            Groups continue at the recovery point of {dateTime(recovery.timeMs)}. Later transactions were undone in{" "}
            {plural(recovery.undone.length, "partition")}, and their records set aside.
          </p>
        )}
        <Table rows={topics} columns={promotedColumns} keyOf={({ topic }) => topic} />
        <Differences differences={differences} />
        <p class="muted">What the source accepted after it was last seen is not here.</p>
      </Dialog>,
    );
    return null;
  };
  const verb = isPlanned ? "Promote" : "Fail over";
  return (
    <FormDialog
      title={`${verb} ${name}?`}
      action={verb}
      isDestructive={!isPlanned}
      submit={submit}
      canSubmit={isPlanned || typed === name}
      onInput={(form) => setTyped(form.name)}
    >
      <p>
        {isPlanned
          ? "Stop the source's producers and consumers first. This waits until everything is copied, and makes the topics writable."
          : "This makes the topics writable, and aborts the transactions after the last recovery point. What was not copied is lost to this cluster."}
      </p>
      <Input label="Topics, as a regular expression" name="topics" placeholder="Empty: all" />
      {isPlanned ? (
        <Check name="force" label="Also while the source is being written" />
      ) : (
        <>
          <Check name="consistent" label="Also if the recovery point is out of date" />
          <Check name="plain" label="Keep every copied commit, although a transaction may then be half visible" />
          <Input label="Type its name to confirm" name="name" placeholder={name} />
        </>
      )}
    </FormDialog>
  );
}

export function DeleteMirror({ name }: { name: string }): JSX.Element {
  const submit = async (): Promise<string> => {
    await request("DELETE", mirrorPath(name));
    navigate("/mirrors");
    return `Deleted mirror ${name}`;
  };
  return (
    <Confirm action="Delete mirror" submit={submit}>
      This removes {name} and its credentials. Its topics stay, and must have been promoted.
    </Confirm>
  );
}

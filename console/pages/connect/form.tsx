/** The dialogs that create and edit a connector, with a field for each setting that its class declares. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { HIDDEN } from "../../../src/common/config/redaction.ts";
import type { ConnectorConfig, ConnectorPlugin, PluginSetting } from "../../../src/services/http/connect-types.ts";
import { API, request } from "../../lib/api.ts";
import { changesIn, NOTHING_CHANGED } from "../../lib/changes.ts";
import { useResource } from "../../lib/resource.ts";
import { FormDialog } from "../../ui/dialog.tsx";
import { Failure, Loaded } from "../../ui/failure.tsx";
import { type FormValues, Input, Select, TextArea } from "../../ui/fields.tsx";
import { CONNECTORS, connectorPath, simpleName } from "./dialogs.tsx";

type Config = ConnectorConfig["config"];

/** Of the form's fields that are settings. */
const FIELD = "setting:";
const CLASS = "connector.class";
/** Shown first, although they are optional. */
const USUAL = ["topics", "topic", "file", "tasks.max"];

function optionOf({ className, type }: ConnectorPlugin, _: number, all: readonly ConnectorPlugin[]): [string, string] {
  const name = simpleName(className);
  const isShared = all.some((each) => each.className !== className && simpleName(each.className) === name);
  return [className, `${name} (${type}${isShared ? `, ${className.slice(0, -name.length - 1)}` : ""})`];
}

/** An empty field is no setting, unless it was stored so. */
function configIn(values: FormValues, stored: Config = {}): Config {
  const fields = Object.entries(values).flatMap(([field, value = ""]) =>
    field.startsWith(FIELD) ? [[field.slice(FIELD.length), value] as const] : [],
  );
  // A form control normalises line ends.
  const isSame = (name: string, value: string): boolean =>
    stored[name]?.replace(/\r\n?/g, "\n") === value.replace(/\r\n/g, "\n");
  return Object.fromEntries(
    fields.flatMap(([name, value]) =>
      isSame(name, value) ? [[name, stored[name] as string]] : value === "" ? [] : [[name, value]],
    ),
  );
}

export function CreateConnector(): JSX.Element {
  const plugins = useResource<{ plugins: ConnectorPlugin[] }>(`${API}/connector-plugins`, null);
  const [className, setClassName] = useState("");
  const submit = async (values: FormValues): Promise<string> => {
    const config = className === "" ? {} : { ...configIn(values), [CLASS]: className };
    await request("POST", CONNECTORS, { name: values.name, config, properties: values.properties });
    return `Created connector ${values.name}`;
  };
  return (
    <FormDialog title="Create a connector" action="Create" submit={submit} canSubmit={plugins.data !== null}>
      <div class="grid fields">
        <Input label="Name" name="name" required />
        <Loaded from={plugins}>
          {({ plugins }) => (
            <Select
              label="Class"
              name="className"
              options={[["", "As connector.class below"], ...plugins.map(optionOf)]}
              onChange={setClassName}
            />
          )}
        </Loaded>
      </div>
      {className !== "" && <Settings key={className} className={className} stored={{}} />}
      <TextArea
        label="Settings, as in a properties file"
        name="properties"
        rows={className === "" ? 8 : 3}
        placeholder="topics=orders"
      />
    </FormDialog>
  );
}

export function EditConnector({ name, stored }: { name: string; stored: Config }): JSX.Element {
  const className = stored[CLASS] ?? "";
  const [isLoaded, setLoaded] = useState(false);
  const submit = async (values: FormValues): Promise<string> => {
    const config = { ...configIn(values, stored), name, [CLASS]: className };
    const shown = { ...stored, name };
    if (!values.properties?.trim() && !changesIn(config, shown) && !changesIn(shown, config)) return NOTHING_CHANGED;
    await request("PUT", `${connectorPath(name)}/config`, { config, properties: values.properties, previous: stored });
    return `Saved connector ${name}`;
  };
  // Saving without the fields would remove every setting.
  const onInput = (values: FormValues): void => setLoaded("loaded" in values);
  return (
    <FormDialog title={`Edit ${name}`} action="Save" submit={submit} canSubmit={isLoaded} onInput={onInput}>
      <Settings className={className} stored={stored} />
      <TextArea label="Further settings, as in a properties file" name="properties" rows={3} />
    </FormDialog>
  );
}

function Settings({ className, stored }: { className: string; stored: Config }): JSX.Element {
  const path = `${API}/connector-plugins/${encodeURIComponent(className)}/settings`;
  const { data, error } = useResource<{ settings: PluginSetting[] }>(path, null);
  if (data === null && error === null) return <p aria-busy="true">Loading…</p>;
  const declared = new Map(data?.settings.map((setting) => [setting.name, setting]));
  const undeclared = { type: "STRING", required: false, defaultValue: null, documentation: "", group: null };
  for (const name of Object.keys(stored)) if (!declared.has(name)) declared.set(name, { ...undeclared, name });
  const settings = [...declared.values()].filter(({ name }) => name !== "name" && name !== CLASS);
  const isMain = ({ name, required }: PluginSetting): boolean =>
    required || USUAL.includes(name) || Object.hasOwn(stored, name);
  const fields = (some: readonly PluginSetting[]) =>
    some.map((setting) => <Field key={setting.name} setting={setting} value={stored[setting.name]} />);
  const others = Map.groupBy(
    settings.filter((each) => !isMain(each)),
    ({ group }) => group ?? "Optional settings",
  );
  return (
    <>
      <input type="hidden" name="loaded" />
      {error !== null && <Failure error={error} />}
      {fields(settings.filter(isMain))}
      {[...others].map(([group, some]) => (
        <details key={group} class="settings-group">
          <summary>{group}</summary>
          <div class="stack">{fields(some)}</div>
        </details>
      ))}
    </>
  );
}

function Field({ setting, value }: { setting: PluginSetting; value: string | undefined }): JSX.Element {
  const { name, type, required, defaultValue, documentation } = setting;
  const common = { label: name, name: FIELD + name, initial: value };
  const isSecret = type === "PASSWORD" || value === HIDDEN;
  const isChoice = type === "BOOLEAN" && [undefined, "true", "false"].includes(value);
  return (
    <div class="setting">
      {isChoice ? (
        <Select {...common} options={[["", `Default (${defaultValue ?? "none"})`], "true", "false"]} />
      ) : /[\r\n]/.test(value ?? "") ? (
        <TextArea {...common} rows={4} />
      ) : (
        <Input
          {...common}
          type={isSecret ? "password" : "text"}
          placeholder={required ? "Required" : (defaultValue ?? "")}
        />
      )}
      {documentation !== "" && <p class="muted">{documentation}</p>}
    </div>
  );
}

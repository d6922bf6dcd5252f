/** What the files of the admin client's methods share. */
import type { Client } from "../../client.ts";
import { is, type Rules, rule } from "../options.ts";
import type { IResourceConfigEntry, KafkaAdmin } from "../types/admin.ts";
import type { Connectable } from "../types/config.ts";

export type RequestName = Exclude<keyof KafkaAdmin, keyof Connectable<unknown> | "events">;

export interface Call {
  readonly client: Client;
  readonly checked: Check;
}

/** Each method with a `Call` as its first parameter. It rejects with failures of the client layer. */
export type AdminMethods = {
  [Name in RequestName]: (call: Call, ...args: Parameters<KafkaAdmin[Name]>) => ReturnType<KafkaAdmin[Name]>;
};

/** Checks options, of which those in `required` must be given. Returns them as `checkOptions` does. */
export type Check = <Options extends object>(
  subject: string,
  options: Options,
  rules: NoInfer<Rules<Options>>,
  ...required: NoInfer<keyof Options & string>[]
) => Options;

export const nameList = rule(
  "an array of different names",
  (value) => Array.isArray(value) && value.every(is.name.accepts) && new Set(value).size === value.length,
);

export function checkConfigEntries(checked: Check, entries: readonly IResourceConfigEntry[]): void {
  for (const entry of entries) checked("a config entry", entry, { name: is.name, value: is.string }, "name");
}

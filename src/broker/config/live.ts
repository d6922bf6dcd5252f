/**
 * The settings as they are now. A value comes from the strongest level that has one: topic (or group), this broker,
 * all brokers, the start (file and overrides), default. Nobody keeps a copy: a reader asks again each time, a view of a
 * topic may be kept.
 */
import type { Disk } from "../../../base/ports.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import type { AnyRow } from "../../common/config/row.ts";
import { defaultValue, type Parsed, parseValue } from "../../common/config/value.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { acceptedDynamic, overlay } from "./dynamic.ts";
import { clampToBounds, groupDefaults, topicDefaults } from "./inherit.ts";
import { LogLevels } from "./log-levels.ts";
import { NodeProviders } from "./node-providers.ts";
import { raiseToFactorFloor } from "./replication-defaults.ts";
import type { StaticConfig } from "./static-config.ts";
import { listenerBaseName } from "./synonyms.ts";
import {
  brokerConfigs,
  type ConfigName,
  type ConfigValueOf,
  type GroupConfigName,
  type GroupConfigValueOf,
  groupConfigs,
  type TopicConfigName,
  type TopicConfigValueOf,
  topicConfigs,
} from "./table.ts";

/** The values stored for one resource in the committed metadata; empty where nothing is. */
export type ConfigLookup = (resourceType: number, resourceName: string) => ReadonlyMap<string, string>;

export interface ConfigResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export interface ConfigLog {
  warn(message: string): void;
}

type Inherit = (broker: ReadonlyMap<string, Parsed>) => ReadonlyMap<string, Parsed>;

interface Listener {
  readonly names: ReadonlySet<string>;
  readonly changed: () => void;
}

export class LiveConfig {
  readonly static: StaticConfig;
  readonly logLevels: LogLevels;
  readonly providers: NodeProviders;
  #lookup: ConfigLookup = () => new Map();
  /** What of the stored values counts on this broker. */
  #broker: ReadonlyMap<string, string> = new Map();
  #cluster: ReadonlyMap<string, string> = new Map();
  #texts: ReadonlyMap<string, string>;
  #values: ReadonlyMap<string, Parsed>;
  /** Goes up with every change of any resource: a view that has seen it need not ask further. */
  #version = 0;
  /** The version at which the broker's own values last changed, and those of each resource that has any. */
  #brokerVersion = 0;
  readonly #resourceVersions = new Map<string, number>();
  /** What topics and groups have from the broker, and of which values of it. */
  readonly #inherited = new Map<Inherit, readonly [from: unknown, values: ReadonlyMap<string, Parsed>]>();
  readonly #listeners = new Set<Listener>();
  readonly #topicListeners = new Set<(topic: string | null) => void>();
  readonly #whenWritten = new Set<() => void>();
  readonly #checks = new Set<(texts: ReadonlyMap<string, string>) => void>();
  readonly #log: ConfigLog;

  /** `disk` has the files of config providers. */
  constructor(start: StaticConfig, log: ConfigLog, disk?: Disk) {
    this.providers = new NodeProviders(start, disk);
    this.static = start;
    this.logLevels = new LogLevels(start.values.get("odradek.log.level")?.text ?? "info");
    this.#texts = start.originals;
    this.#values = start.values;
    this.#log = log;
  }

  get version(): number {
    return this.#version;
  }

  /** The value of a broker setting. A topic's own value may differ: `topic(name).get(…)`. */
  get<N extends ConfigName>(name: N): ConfigValueOf<N> {
    return this.#values.get(name)?.value as ConfigValueOf<N>;
  }

  /** As DescribeConfigs shows it. */
  text(name: ConfigName): string | null {
    return this.#values.get(name)?.text ?? null;
  }

  /** All broker settings, given or default. */
  get values(): ReadonlyMap<string, Parsed> {
    return this.#values;
  }

  /** All that was set, at whichever level, by its full name: also what only one listener has. */
  get texts(): ReadonlyMap<string, string> {
    return this.#texts;
  }

  /** Values set while running for this broker, and for all brokers: only those that count. */
  get dynamicBroker(): ReadonlyMap<string, string> {
    return this.#broker;
  }
  get dynamicCluster(): ReadonlyMap<string, string> {
    return this.#cluster;
  }

  /** Changes whenever the values of a topic or group may have: its own or the broker's. */
  stampOf(type: number, name: string): string {
    return `${this.#brokerVersion} ${this.#resourceVersions.get(`${type} ${name}`) ?? 0}`;
  }

  /** The same map for all: there are many partitions, and few topics with values of their own. */
  inherited(inherit: Inherit): ReadonlyMap<string, Parsed> {
    const [from, known] = this.#inherited.get(inherit) ?? [];
    if (known !== undefined && from === this.#values) return known;
    const values = inherit(this.#values);
    this.#inherited.set(inherit, [this.#values, values]);
    return values;
  }

  /** What is stored for a resource, whether it counts or not. */
  stored(type: number, name: string): ReadonlyMap<string, string> {
    return this.#lookup(type, name);
  }

  /** The settings of one topic, also of one that does not exist (yet): then the broker's. May be kept. */
  topic(name: string): TopicConfig {
    return new TopicConfig(this, name);
  }

  group(id: string): GroupConfig {
    return new GroupConfig(this, id);
  }

  /** Calls after one of the broker settings has another value; returns the cancel. */
  onChange(names: readonly ConfigName[], changed: () => void): () => void {
    const listener = { names: new Set<string>(names), changed };
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Calls after a topic's own settings changed, with null after the broker's changed under all topics. */
  onTopicChange(changed: (topic: string | null) => void): () => void {
    this.#topicListeners.add(changed);
    return () => this.#topicListeners.delete(changed);
  }

  /** Calls after settings were written, also the same again: the files that they name may be others. */
  onWritten(run: () => void): void {
    this.#whenWritten.add(run);
  }

  written(): void {
    for (const run of this.#whenWritten) run();
  }

  /** Asked before settings of this broker change, with all that would be set then; refuses with a ConfigError. */
  beforeChange(check: (texts: ReadonlyMap<string, string>) => void): void {
    this.#checks.add(check);
  }

  /** @throws ConfigError */
  check(texts: ReadonlyMap<string, string>): void {
    for (const check of this.#checks) check(texts);
  }

  /** A new image was committed: `lookup` reads it, `changed` are the resources that differ. */
  apply(lookup: ConfigLookup, changed: readonly ConfigResource[]): void {
    this.#lookup = lookup;
    if (changed.length === 0) return;
    this.#version++;
    for (const { resourceType: type, resourceName } of changed) {
      const key = `${type} ${resourceName}`;
      if (lookup(type, resourceName).size > 0) this.#resourceVersions.set(key, this.#version);
      else this.#resourceVersions.delete(key);
    }
    const self = String(this.static.nodeId);
    const ofBrokers = changed.filter((resource) => resource.resourceType === configResourceTypes.broker);
    if (ofBrokers.some(({ resourceName }) => resourceName === "" || resourceName === self)) this.#resolve(self);
    for (const { resourceType: type, resourceName } of changed) {
      if (type === configResourceTypes.topic) for (const listener of this.#topicListeners) listener(resourceName);
    }
  }

  /** With the values of their placeholders. A setting that this node cannot resolve is left out. */
  provided(stored: ReadonlyMap<string, string>, ignored?: (name: string, why: string) => void): Map<string, string> {
    const values = new Map<string, string>();
    for (const [name, text] of stored) {
      try {
        values.set(name, this.providers.resolve(new Map([[name, text]])).settings.get(name) as string);
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        ignored?.(name, error.message);
      }
    }
    return values;
  }

  #resolve(self: string): void {
    const [before, textsBefore] = [this.#values, this.#texts];
    const ignored = (level: string) => (name: string, why: string) =>
      this.#log.warn(`Ignoring the dynamic ${level} setting ${name}: ${why}`);
    this.#cluster = acceptedDynamic(this.#lookup(configResourceTypes.broker, ""), "cluster", ignored("cluster"));
    this.#broker = acceptedDynamic(this.#lookup(configResourceTypes.broker, self), "broker", ignored("broker"));
    for (const [name, text] of [...this.#cluster, ...this.#broker]) {
      if (!this.providers.hasUndeclared(name, text)) continue;
      this.#log.warn(
        `Using the text of the dynamic setting ${name} for a \${...} placeholder whose provider is not in config.providers`,
      );
    }
    this.#texts = overlay(
      overlay(this.static.originals, this.provided(this.#cluster, ignored("cluster"))),
      this.provided(this.#broker, ignored("broker")),
    );
    this.#values = resolveBroker(this.#texts);
    const changed = new Set<string>();
    for (const [name, { text }] of this.#values) if (before.get(name)?.text !== text) changed.add(name);
    for (const name of listenerChanges(textsBefore, this.#texts)) changed.add(name);
    if (changed.size === 0) return;
    this.#brokerVersion = this.#version;
    if (changed.has("odradek.log.level")) this.logLevels.set(this.get("odradek.log.level"));
    for (const listener of this.#listeners) {
      if (!listener.names.isDisjointFrom(changed)) listener.changed();
    }
    for (const listener of this.#topicListeners) listener(null);
  }
}

/** A setting that one listener has otherwise than before has changed, too. */
function* listenerChanges(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): Generator<string> {
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const base = before.get(name) === after.get(name) ? null : listenerBaseName(name);
    if (base !== null) yield base;
  }
}

/** Every row's value from the merged texts. */
export function resolveBroker(texts: ReadonlyMap<string, string>): ReadonlyMap<string, Parsed> {
  const values = new Map<string, Parsed>();
  for (const row of brokerConfigs.values()) {
    const text = texts.get(row.name);
    values.set(row.name, text === undefined ? defaultValue(row) : parseValue(row, text));
  }
  clampToBounds(values, texts);
  raiseToFactorFloor(values);
  return values;
}

/** Resolves the values of one topic or group when they may have changed, and not before. */
class View {
  readonly #live: LiveConfig;
  readonly #type: number;
  readonly #name: string;
  readonly #inherit: Inherit;
  readonly #rows: ReadonlyMap<string, AnyRow>;
  #values: ReadonlyMap<string, Parsed> = new Map();
  #version = -1;
  #stamp = "";

  constructor(live: LiveConfig, type: number, name: string, inherit: Inherit, rows: ReadonlyMap<string, AnyRow>) {
    this.#live = live;
    this.#type = type;
    this.#name = name;
    this.#inherit = inherit;
    this.#rows = rows;
  }

  get values(): ReadonlyMap<string, Parsed> {
    const { version } = this.#live;
    if (this.#version === version) return this.#values;
    this.#version = version;
    const stamp = this.#live.stampOf(this.#type, this.#name);
    if (this.#stamp === stamp) return this.#values;
    this.#stamp = stamp;
    const inherited = this.#live.inherited(this.#inherit);
    const stored = this.#live.stored(this.#type, this.#name);
    this.#values = stored.size === 0 ? inherited : this.#withOwn(inherited, stored);
    return this.#values;
  }

  #withOwn(inherited: ReadonlyMap<string, Parsed>, stored: ReadonlyMap<string, string>): ReadonlyMap<string, Parsed> {
    const values = new Map(inherited);
    for (const [name, text] of stored) {
      const row = this.#rows.get(name);
      if (row !== undefined) setIfValid(values, row, text);
    }
    return values;
  }
}

/** One topic's settings, always as they are now. */
export class TopicConfig {
  readonly name: string;
  /** The values stay the same while its `version` does. */
  readonly live: Pick<LiveConfig, "version">;
  readonly #view: View;

  constructor(live: LiveConfig, name: string) {
    this.name = name;
    this.live = live;
    this.#view = new View(live, configResourceTypes.topic, name, topicDefaults, topicConfigs);
  }

  get<N extends TopicConfigName>(name: N): TopicConfigValueOf<N> {
    return this.#view.values.get(name)?.value as TopicConfigValueOf<N>;
  }

  /** All rows, own or the broker's. */
  get values(): ReadonlyMap<string, Parsed> {
    return this.#view.values;
  }
}

/** One group's settings, always as they are now. */
export class GroupConfig {
  readonly id: string;
  readonly #view: View;

  constructor(live: LiveConfig, id: string) {
    this.id = id;
    this.#view = new View(live, configResourceTypes.group, id, groupDefaults, groupConfigs);
  }

  get<N extends GroupConfigName>(name: N): GroupConfigValueOf<N> {
    return this.#view.values.get(name)?.value as GroupConfigValueOf<N>;
  }

  get values(): ReadonlyMap<string, Parsed> {
    return this.#view.values;
  }
}

/** A stored value that no longer parses (an older or newer node wrote it) leaves the inherited one. */
function setIfValid(values: Map<string, Parsed>, row: AnyRow, text: string): void {
  try {
    values.set(row.name, parseValue(row, text));
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
  }
}

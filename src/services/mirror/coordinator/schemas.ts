/**
 * Checks that the schema ids of the copied topics mean the same in both registries. A topic waits while one of its
 * ids is another schema here. Only the command `copySchemas` changes this cluster's registry.
 */
import { messageOf } from "../../../../base/message-of.ts";
import { code, KafkaError } from "../../../../protocol/errors.ts";
import type { MetadataResponseTopic } from "../../../../protocol/generated/metadata.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import type { RegistryComparison } from "../../foreign-schemas/same-ids.ts";
import type { SchemasTopicReader } from "../../foreign-schemas/schemas-topic.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import type { StoredVersion } from "../../registry/state.ts";
import { policyViolation } from "../context.ts";
import { demotedBy, isStopped, mirrorOf } from "../controller.ts";
import { sourceMetadata } from "../source.ts";
import type { Pause } from "../types.ts";
import type { Mirror } from "./mirror.ts";
import type { SchemaSamples } from "./schema-samples.ts";
import type { SourceTopic } from "./topics.ts";

/** Only for a source that has schemas. Synchronous, so that a simulated run does not depend on the time it takes. */
const load = (): typeof import("../../foreign-schemas/same-ids.ts") &
  typeof import("../../foreign-schemas/schemas-topic.ts") &
  typeof import("../../foreign-schemas/write-import.ts") &
  typeof import("../../registry/registry.ts") &
  typeof import("./schema-samples.ts") => ({
  ...require("../../foreign-schemas/same-ids.ts"),
  ...require("../../foreign-schemas/schemas-topic.ts"),
  ...require("../../foreign-schemas/write-import.ts"),
  ...require("../../registry/registry.ts"),
  ...require("./schema-samples.ts"),
});

const isDenied = (failure: unknown): boolean =>
  failure instanceof KafkaError && failure.error === "TOPIC_AUTHORIZATION_FAILED";

export class MirrorSchemas {
  readonly #mirror: Mirror;
  #reader: SchemasTopicReader | null = null;
  #samples: SchemaSamples | null = null;
  /** The last that succeeded. Null if there is nothing to compare, and undefined before the first result. */
  #last: { readonly comparison: RegistryComparison; readonly generations: string } | null | undefined;

  constructor(mirror: Mirror) {
    this.#mirror = mirror;
  }

  forget(): void {
    this.#reader = this.#samples = null;
    this.#last = undefined;
  }

  /** Why the topic must not be copied, as of the last check. */
  pauseOf(topic: string): Pause | null {
    const comparison = this.#last?.comparison;
    const conflict = comparison?.conflictIn(this.#versionsOf(comparison, topic)) ?? null;
    if (conflict === null) return null;
    const { name } = this.#mirror;
    const message = `The topic waits, because ${conflict}, so its records would be read as other values. If no record here needs them, delete those schemas permanently, or move the records with odradek consume --json and odradek replay --file. If the readers here use another registry, run odradek mirror alter ${name} --other-registry`;
    return { reason: "schemas", message, partitions: [] };
  }

  /** The ids of the topic's subjects that this cluster's registry lacks, as of the last check. */
  missingIds(topic: string): number[] {
    const comparison = this.#last?.comparison;
    if (comparison === undefined) return [];
    const versions = this.#versionsOf(comparison, topic).filter((each) => comparison.meaningOf(each) === "absent");
    return versions.length === 0 ? [] : load().idsOf(versions);
  }

  /**
   * Call it before topics are added. `listed`: all topics of the source. `addsSchemas`: the mirror is about to copy
   * `_schemas` itself. A registry that cannot be read holds up no topic, and ends no wait.
   */
  async check(
    source: Client,
    listed: readonly MetadataResponseTopic[],
    wanted: readonly SourceTopic[],
    { addsSchemas, insists }: { readonly addsSchemas: boolean; readonly insists: boolean },
  ): Promise<void> {
    const mirror = this.#mirror;
    if (mirror.row.settings.otherRegistry || addsSchemas || this.#isRegistryCopied()) {
      this.#reader = this.#samples = this.#last = null;
      mirror.warnings.delete("schemas");
    } else if (mirror.isDue("schemas")) {
      try {
        await this.#compare(source, listed, wanted, insists);
        mirror.warnings.delete("schemas");
      } catch (cause) {
        if (source.isClosed) throw cause;
        if (isDenied(cause)) mirror.postpone("schemas");
        const reason = isDenied(cause) ? `That needs Read on the source's ${SCHEMAS_TOPIC}.` : messageOf(cause);
        mirror.warnings.set("schemas", [
          `The source's schema ids are not compared with this cluster's, so they may mean other schemas here. ${reason}`,
        ]);
      }
    }
    if (this.#last !== undefined) await this.#updatePauses();
  }

  /** Gives this cluster's registry the ids that it lacks. @throws POLICY_VIOLATION for topics with a conflict */
  async copy(): Promise<void> {
    const mirror = this.#mirror;
    if (this.#isRegistryCopied()) throw policyViolation(`A mirror copies ${SCHEMAS_TOPIC}, and so all schemas.`);
    const compare = (): Promise<void> =>
      mirror.withSource(async (source) => {
        const { topics } = await sourceMetadata(source, mirror.row.sourceClusterId, null);
        const copied = topics.filter(({ name }) => mirrorOf(mirror.context.image(), name ?? "") === mirror.name);
        await this.#compare(source, topics, copied as SourceTopic[], true);
      });
    await compare();
    const comparison = this.#last?.comparison;
    if (comparison === undefined) throw policyViolation(`The source has no topic ${SCHEMAS_TOPIC}.`);
    const { SchemaConflict, writeImport } = load();
    const refusals: string[] = [];
    const imports = mirror.topics().flatMap(({ name }) => {
      try {
        return comparison.plan(this.#versionsOf(comparison, name), name, name);
      } catch (cause) {
        if (!(cause instanceof SchemaConflict)) throw cause;
        refusals.push(`The schemas of ${name} are not copied, because ${cause.message}.`);
        return [];
      }
    });
    for (const each of imports) await writeImport(mirror.context, each);
    await compare();
    if (refusals.length > 0) throw policyViolation(refusals.slice(0, 20).join("\n"));
  }

  /** By any mirror of the same source. */
  #isRegistryCopied(): boolean {
    const { context, name, row } = this.#mirror;
    const owner = mirrorOf(context.image(), SCHEMAS_TOPIC);
    if (owner === null) return false;
    return owner === demotedBy(name) || context.state.get("mirror", owner)?.sourceClusterId === row.sourceClusterId;
  }

  async #compare(
    source: Client,
    listed: readonly MetadataResponseTopic[],
    wanted: readonly SourceTopic[],
    insists: boolean,
  ): Promise<void> {
    const { context } = this.#mirror;
    let topic = listed.find(({ name }) => name === SCHEMAS_TOPIC);
    // ACLs can hide the topic. That is worth a denial in the source's log only for a command,
    // or if an id can have another meaning here.
    if (topic === undefined && (insists || context.image().topicsByName.has(SCHEMAS_TOPIC)))
      topic = (await source.metadata([SCHEMAS_TOPIC])).topics[0];
    if (topic === undefined || topic.errorCode === code("UNKNOWN_TOPIC_OR_PARTITION")) {
      this.#reader = this.#samples = this.#last = null;
      return;
    }
    check(topic);
    const { RegistryComparison, SchemaSamples, SchemasTopicReader, registryOf } = load();
    this.#reader ??= new SchemasTopicReader();
    const reader = this.#reader;
    await reader.catchUp(source, topic.topicId);
    const { store } = await registryOf(context);
    await store.catchUp();
    const generations = `${reader.generation} ${store.generation}`;
    // A comparison that `copy` has planned with is never used again.
    const isCurrent = this.#last?.generations === generations && !insists;
    const comparison =
      isCurrent && this.#last ? this.#last.comparison : new RegistryComparison(reader.state, store.state);
    this.#samples ??= new SchemaSamples();
    await this.#samples.update(source, comparison, wanted);
    this.#last = { comparison, generations };
  }

  #versionsOf(comparison: RegistryComparison, topic: string): StoredVersion[] {
    return this.#samples?.versionsOf(comparison, topic) ?? [];
  }

  /** A pause for another reason stays. A resume asks `pauseOf`. */
  async #updatePauses(): Promise<void> {
    const mirror = this.#mirror;
    const { context, name } = mirror;
    const patches = mirror.topics().flatMap((topic) => {
      const row = mirror.rowOf(topic);
      if (row === undefined || (row.pause !== null && row.pause.reason !== "schemas")) return [];
      if (isStopped(context.image(), topic.name)) return [];
      const pause = this.pauseOf(topic.name) ?? (this.#samples?.unsampled.has(topic.name) ? row.pause : null);
      if (pause?.message === row.pause?.message) return [];
      if (pause !== null) context.ports.logger.warn(`Mirror ${name} paused topic ${topic.name}. ${pause.message}`);
      return [[topic.name, { pause, generation: row.generation + Number(pause === null) }] as const];
    });
    if (patches.length > 0) await context.state.patchTopics(name, patches);
  }
}

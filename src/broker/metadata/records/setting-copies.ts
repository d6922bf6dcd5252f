/**
 * Keeps Odradek's own topic settings through Apache Kafka (ADR 94).
 *
 * Apache Kafka leaves the topic settings that it does not know out of its snapshots, but it keeps every broker setting.
 * So the controller writes each own topic setting twice: as usual, and as a *copy* among the settings of a broker id
 * that no node can have. A copy names its topic by id, so it never applies to a later topic of the same name.
 *
 * A copy without its setting has two possible causes: Apache Kafka has dropped the setting, or a controller of release
 * 0.8 has deleted it and left the copy. The *canary* tells them apart. It is a setting of a topic that cannot exist,
 * with a copy of its own. No request can delete it, so a snapshot with only its copy has passed through Apache Kafka.
 */
import { eachFew, type Steps } from "../../../../base/slices.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { ownTopicRows } from "../../config/rows/own-topic.ts";
import { schemaValidationRows } from "../../config/rows/schema-validation.ts";
import { configOf, type MetadataImage } from "../image.ts";
import { type MetadataRecord, record } from "./record.ts";

/** A copy's name continues with the topic's id, a dot, and the name of the setting. */
export const SETTING_COPY_PREFIX = "odradek.topic.copy.";
export const CANARY_SETTING = "odradek.topic.canary";

export const ownTopicSettings: ReadonlySet<string> = new Set(
  [...ownTopicRows, ...schemaValidationRows].map(({ name }) => name),
);

/** Where a value is stored. */
interface ConfigPlace {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly name: string;
}

export interface TopicSetting {
  readonly topic: string;
  readonly name: string;
  readonly value: string;
}

const { topic: TOPIC, broker: BROKER } = configResourceTypes;
const canary: ConfigPlace = { resourceType: TOPIC, resourceName: "odradek:canary", name: CANARY_SETTING };
const canaryCopy: ConfigPlace = { resourceType: BROKER, resourceName: "-1000", name: CANARY_SETTING };

const settingPlace = (topic: string, name: string): ConfigPlace => ({ resourceType: TOPIC, resourceName: topic, name });

/**
 * Apache's controller parses the name of a broker resource as an integer. The copies are spread over the ids from -1000
 * to -1255, because each change of a setting copies all settings of its resource.
 */
function copyPlace(topicId: string, name: string): ConfigPlace {
  const resourceName = String(-1000 - (Buffer.from(topicId, "base64url").at(-1) ?? 0));
  return { resourceType: BROKER, resourceName, name: `${SETTING_COPY_PREFIX}${topicId}.${name}` };
}

/** Whether the resource only holds copies or the canary. Lists and log lines leave it out. */
export function isCopyResource({ resourceType, resourceName }: Omit<ConfigPlace, "name">): boolean {
  if (resourceType === BROKER) return resourceName.startsWith("-");
  return resourceType === TOPIC && resourceName === canary.resourceName;
}

function valueAt(image: MetadataImage, { resourceType, resourceName, name }: ConfigPlace): string | null {
  return configOf(image, resourceType, resourceName).get(name) ?? null;
}

const write = (place: ConfigPlace, value: string | null): MetadataRecord => record("ConfigRecord", { ...place, value });

/** `setting` is null if the topic has been deleted. */
function* copiesIn(image: MetadataImage): Generator<{ copy: ConfigPlace; setting: ConfigPlace | null; value: string }> {
  for (const { resourceType, resourceName, values } of image.configs.values()) {
    if (!isCopyResource({ resourceType, resourceName })) continue;
    for (const [name, value] of values) {
      if (!name.startsWith(SETTING_COPY_PREFIX)) continue;
      const dot = name.indexOf(".", SETTING_COPY_PREFIX.length);
      const topic = image.topicsById.get(name.slice(SETTING_COPY_PREFIX.length, dot));
      const setting = topic === undefined ? null : settingPlace(topic.name, name.slice(dot + 1));
      yield { copy: { resourceType, resourceName, name }, setting, value };
    }
  }
}

/** The records that the controller adds to a batch, so that settings and copies change together. `image` has the batch. */
export function* copyRecords(image: MetadataImage, batch: readonly MetadataRecord[]): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  const update = (place: ConfigPlace, value: string | null): void => {
    if (valueAt(image, place) !== value) records.push(write(place, value));
  };
  const relevant = batch.filter(
    ({ type, value }) => type === "RemoveTopicRecord" || (type === "ConfigRecord" && ownTopicSettings.has(value.name)),
  );
  yield* eachFew(relevant, ({ type, value }) => {
    if (type === "RemoveTopicRecord") for (const name of ownTopicSettings) update(copyPlace(value.topicId, name), null);
    if (type !== "ConfigRecord" || value.resourceType !== TOPIC) return;
    const topic = image.topicsByName.get(value.resourceName);
    if (topic !== undefined) update(copyPlace(topic.id, value.name), valueAt(image, value));
  });
  if (records.length > 0) for (const place of [canary, canaryCopy]) update(place, "true");
  return records;
}

/** The own settings whose copies are missing or have another value. */
export function* uncopiedSettings(image: MetadataImage): Steps<TopicSetting[]> {
  const found: TopicSetting[] = [];
  yield* eachFew(image.configs.values(), ({ resourceType, resourceName, values }) => {
    const topic = resourceType === TOPIC ? image.topicsByName.get(resourceName) : undefined;
    if (topic === undefined) return;
    for (const [name, value] of values) {
      if (!ownTopicSettings.has(name) || valueAt(image, copyPlace(topic.id, name)) === value) continue;
      found.push({ topic: topic.name, name, value });
    }
  });
  return found;
}

/**
 * What a controller writes when it becomes active, since its predecessor may not have maintained the copies. It writes
 * each affected setting again, and `copyRecords` adds the copy. A node that has lost the setting thus gets it back.
 */
export function* catchUpRecords(image: MetadataImage): Steps<MetadataRecord[]> {
  const uncopied = yield* uncopiedSettings(image);
  const records = uncopied.map(({ topic, name, value }) => write(settingPlace(topic, name), value));
  yield* eachFew(copiesIn(image), ({ copy, setting }) => {
    if (setting !== null && valueAt(image, setting) !== null) return;
    if (setting !== null) records.push(write(setting, null));
    records.push(write(copy, null));
  });
  return records;
}

/** The records that Apache Kafka has left out of the snapshot with this image. */
export function* droppedRecords(image: MetadataImage): Steps<MetadataRecord[]> {
  const canaryValue = valueAt(image, canaryCopy);
  if (canaryValue === null || valueAt(image, canary) !== null) return [];
  const records = [write(canary, canaryValue)];
  yield* eachFew(copiesIn(image), ({ setting, value }) => {
    // If the setting is there, release 0.8 has written it after Apache Kafka ran, and it is newer than its copy.
    if (setting !== null && valueAt(image, setting) === null) records.push(write(setting, value));
  });
  return records;
}
